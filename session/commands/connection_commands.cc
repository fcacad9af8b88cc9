// HELLO, AUTH, PING, ECHO, SELECT, READONLY, READWRITE, ASKING, UNSUBSCRIBE, RESET, QUIT, SENTINEL HELP.

#include "protocol/command/command_docs.h"
#include "protocol/command/sentinel.h"
#include "protocol/redis_version.h"
#include "session/commands/commands.h"
#include "session/outage/availability.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::ReplyWriter;
using protocol::RespVersion;

constexpr std::string_view kWrongPassword = "WRONGPASS invalid username-password pair or user is disabled.";

// Returns false, and answers, if the login fails.
bool log_in(CommandContext& call, std::string_view user, std::string_view password) {
  if (call.clients.logins().log_in(call.client, user, password)) return true;
  call.clients.refusal_log().note_failed_login(call.client, user, password);
  call.reply.error(kWrongPassword);
  return false;
}

bool default_has_no_password(const Environment& env) {
  const protocol::UserRef& user = env.users.default_user();
  return user == nullptr ? env.settings.text(Setting::requirepass).empty() : !user->needs_password();
}

void auth(CommandContext& call) {
  if (call.args.size() > 3) return call.reply.error(protocol::errors::kSyntax);
  if (call.args.size() == 2 && default_has_no_password(call.clients.env())) {
    return call.reply.error(
        "ERR AUTH <password> called without any password configured for the default user. Are you sure your "
        "configuration is correct?");
  }
  const std::string_view user = call.args.size() == 3 ? call.args[1] : kDefaultUser;
  if (log_in(call, user, call.args.back())) call.reply.ok();
}

// The arguments of a well-formed HELLO.
struct HelloRequest {
  std::optional<RespVersion> version;
  struct Login {
    std::string_view user, password;
  };
  std::optional<Login> login;
  std::optional<std::string_view> name;
};

// The error to answer, or the request.
Result<HelloRequest> parse_hello(std::span<const std::string_view> args) {
  const auto invalid = [](std::string text) { return Status(ErrorCode::invalid_argument, std::move(text)); };
  HelloRequest hello;
  if (args.size() > 1) {
    const auto version = parse_int(args[1]);
    if (!version) return invalid("ERR Protocol version is not an integer or out of range");
    if (*version != 2 && *version != 3) return invalid(std::string(protocol::errors::kNoProto));
    hello.version = static_cast<RespVersion>(*version);
  }
  for (size_t i = 2; i < args.size(); ++i) {
    const size_t more = args.size() - 1 - i;
    if (equals_ignoring_case(args[i], "AUTH") && more >= 2) {
      hello.login = {args[i + 1], args[i + 2]};
      i += 2;
    } else if (equals_ignoring_case(args[i], "SETNAME") && more >= 1) {
      hello.name = args[++i];
      std::string error = client_name_error("Client names", *hello.name);
      if (!error.empty()) return invalid(std::move(error));
    } else {
      return invalid(concat("ERR Syntax error in HELLO option '", args[i], "'"));
    }
  }
  return hello;
}

void describe_server(CommandContext& call) {
  ReplyWriter reply(call.reply.out(), call.client.options.resp);  // in the RESP version that was just chosen
  const RoleTraits& role = call.clients.env().role;
  reply.map(role.is_sentinel ? 6 : 7);
  reply.bulk("server");
  reply.bulk("redis");
  reply.bulk("version");
  reply.bulk(protocol::kRedisVersion);
  reply.bulk("proto");
  reply.integer(static_cast<int64_t>(call.client.options.resp));
  reply.bulk("id");
  reply.id(call.client.id);
  reply.bulk("mode");
  if (role.is_sentinel) {
    reply.bulk("sentinel");
  } else {
    reply.bulk(role.speaks_cluster ? "cluster" : "standalone");
    reply.bulk("role");
    reply.bulk("master");
  }
  reply.bulk("modules");
  reply.array(0);
}

void hello(CommandContext& call) {
  const Result<HelloRequest> hello = parse_hello(call.args);
  if (!hello.ok()) return call.reply.error(hello.status().message());
  if (hello->login && !log_in(call, hello->login->user, hello->login->password)) return;
  if (call.clients.connections().must_log_in(call.client)) {
    return call.reply.error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> "
        "<pass> option can be used to authenticate the client and select the RESP protocol version at the same time");
  }
  if (hello->name && !call.clients.connections().admit_name(call.client, call.client.options.name, *hello->name))
    return call.reply.error(kNoRoomForState);
  if (hello->name) call.client.options.set_name(*hello->name);
  if (hello->version) call.client.options.resp = *hello->version;
  describe_server(call);
}

void ping(CommandContext& call) {
  if (call.args.size() > 2) return call.reply.error(protocol::errors::wrong_arity("ping"));
  if (call.clients.availability().is_loading()) return call.reply.raw(kLoadingReply);
  if (call.client.options.resp == RespVersion::resp2 && call.client.listens) {
    call.reply.array(2);
    call.reply.bulk("pong");
    return call.reply.bulk(call.args.size() == 2 ? call.args[1] : std::string_view());
  }
  if (call.args.size() == 2) return call.reply.bulk(call.args[1]);
  call.reply.simple("PONG");
}

void echo(CommandContext& call) { call.reply.bulk(call.args[1]); }

void select(CommandContext& call) {
  const auto index = parse_int(call.args[1]);
  if (!index) return call.reply.error(protocol::errors::kNotInteger);
  if (*index < INT32_MIN || *index > INT32_MAX) {
    return call.reply.error("ERR value is out of range, value must between -2147483648 and 2147483647");
  }
  if (*index < 0 || *index >= call.clients.env().settings.number(Setting::databases)) {
    return call.reply.error(protocol::errors::kDbIndex);
  }
  call.client.options.db = static_cast<uint8_t>(*index);
  call.reply.ok();
}

void readonly(CommandContext& call) {
  call.client.options.readonly = true;
  call.reply.ok();
}

void readwrite(CommandContext& call) {
  call.client.options.readonly = false;
  call.reply.ok();
}

// Slots change owners at once, so no client is ever redirected by ASK. A client that sends ASKING nevertheless is at
// the right node.
void asking(CommandContext& call) { call.reply.ok(); }

void unsubscribe(CommandContext& call) {
  call.clients.subscriptions().requests().unsubscribe_at_once(call.client, call.args, call.reply);
}

void reset(CommandContext& call) {
  Client& client = call.client;
  call.clients.connections().count_state(client, client.options.name.size(), 0);
  client.options.set_name({});
  client.options = {};
  call.clients.connections().marks().clear(client.id);
  client.transaction = {};
  call.clients.monitors().remove(client.id);
  call.clients.tracking().stop(client);
  call.clients.subscriptions().requests().forget(client);
  call.clients.logins().log_out(client);
  call.reply.simple("RESET");
}

void quit(CommandContext& call) {
  call.clients.connections().close_after_replies(call.client);
  call.reply.ok();
}

// Routers have their Backend answer instead.
void refuse_sentinel_query(CommandContext& call) {
  call.reply.error("ERR only routers answer as Sentinels; give the client the addresses of the routers");
}

void sentinel_help(CommandContext& call) { protocol::answer_help(protocol::command(CommandId::sentinel), call.reply); }

}  // namespace

void add_connection_commands(HandlerTable& table) {
  set_handler(table, CommandId::auth, auth);
  set_handler(table, CommandId::hello, hello);
  set_handler(table, CommandId::ping, ping);
  set_handler(table, CommandId::echo, echo);
  set_handler(table, CommandId::select, select);
  set_handler(table, CommandId::readonly, readonly);
  set_handler(table, CommandId::readwrite, readwrite);
  set_handler(table, CommandId::asking, asking);
  set_handler(table, CommandId::reset, reset);
  set_handler(table, CommandId::quit, quit);
  set_handler(table, CommandId::sentinel_help, sentinel_help);
  for (const CommandId id : protocol::kSentinelQueries) set_handler(table, id, refuse_sentinel_query);
  for (const CommandId id : {CommandId::unsubscribe, CommandId::punsubscribe, CommandId::sunsubscribe}) {
    set_handler(table, id, unsubscribe);
  }
}

}  // namespace chainring::session
