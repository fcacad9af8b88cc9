// CLIENT and its subcommands.
#include <algorithm>

#include "session/commands/commands.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::errors::kSyntax;

// Names are kept for as long as the client is connected.
constexpr size_t kClientNameBytesMax = 1024;

// Redis knows further types, but no client here has them.
enum class ClientType { normal, pubsub, other };

std::optional<ClientType> parse_type(std::string_view text) {
  if (equals_ignoring_case(text, "normal")) return ClientType::normal;
  if (equals_ignoring_case(text, "pubsub")) return ClientType::pubsub;
  for (const std::string_view other : {"slave", "replica", "master"}) {
    if (equals_ignoring_case(text, other)) return ClientType::other;
  }
  return std::nullopt;
}

ClientType type_of(const Client& client) { return client.listens ? ClientType::pubsub : ClientType::normal; }

std::string unknown_type(std::string_view text) { return concat("ERR Unknown client type '", text, "'"); }

// The error for a name that no user has; otherwise empty.
std::string unknown_user(Clients& clients, std::string_view name) {
  if (name == protocol::kBuiltInUser || clients.logins().user_named(name) != nullptr) return {};
  return concat("ERR No such user '", name, "'");
}

std::optional<bool> parse_switch(std::string_view text, std::string_view on, std::string_view off) {
  if (equals_ignoring_case(text, on)) return true;
  if (equals_ignoring_case(text, off)) return false;
  return std::nullopt;
}

bool uses_unixsocket(Clients& clients, const Client& client) {
  const std::string_view path = clients.env().settings.text(Setting::unixsocket);
  return !path.empty() && clients.env().transport.peer_name(client.conn) == concat(path, ":0");
}

std::string local_name(Clients& clients, const Client& client) {
  if (uses_unixsocket(clients, client)) return clients.env().transport.peer_name(client.conn);
  return concat(clients.env().settings.text(Setting::bind), ':', clients.port());
}

std::string flags_of(Clients& clients, const Client& client) {
  std::string flags;
  if (client.listens) flags.push_back('P');
  if (clients.monitors().has(client.id)) flags.push_back('O');
  if (client.holds.has(HoldReason::pause) || clients.blocked().has(client.id)) flags.push_back('b');
  if (client.transaction.open()) flags.push_back('x');
  if (client.state.closing) flags.push_back('c');
  if (const Tracking::Mode* const mode = clients.tracking().mode(client.id)) {
    flags.push_back('t');
    if (clients.tracking().is_broken(*mode)) flags.push_back('R');
    if (mode->broadcasts) flags.push_back('B');
  }
  if (uses_unixsocket(clients, client)) flags.push_back('U');
  if (client.options.readonly) flags.push_back('r');
  if (client.options.no_evict) flags.push_back('e');
  if (clients.connections().marks().has_no_touch(client.id)) flags.push_back('T');
  return flags.empty() ? "N" : flags;
}

int64_t redirect_of(Clients& clients, const Client& client) {
  const Tracking::Mode* const mode = clients.tracking().mode(client.id);
  return mode == nullptr ? -1 : static_cast<int64_t>(mode->redirect);
}

int64_t age_seconds(Clients& clients, const Client& client) {
  return (clients.env().now.mono - client.created_at) / kMicrosPerSecond;
}

std::string_view last_command_name(const Client& client) {
  return client.last_command == nullptr ? "NULL" : client.last_command->name;
}

// A line of CLIENT LIST. The session sees connections and no file descriptors, so fd is -1, as Redis has it for clients
// without a socket.
void append_description(Clients& clients, const Client& client, std::string& out) {
  using Kind = protocol::ChannelKind;
  const auto listens = [&](Kind kind) { return clients.subscriptions().count(client.id, kind); };
  Transport& transport = clients.env().transport;
  const Micros now = clients.env().now.mono;
  const size_t input_bytes = transport.input(client.conn).size();
  const size_t unsent_bytes = transport.unsent(client.conn);
  const size_t waiting_bytes = client.replies.waiting_bytes();
  const int64_t queued = client.transaction.open() ? static_cast<int64_t>(client.transaction.count()) : -1;
  append_text(out, "id=", client.id, " addr=", transport.peer_name(client.conn), " laddr=", local_name(clients, client),
              " fd=-1 name=", client.options.name, " age=", age_seconds(clients, client),
              " idle=", (now - client.active_at) / kMicrosPerSecond, " flags=", flags_of(clients, client),
              " db=", client.options.db, " sub=", listens(Kind::channel), " psub=", listens(Kind::pattern),
              " ssub=", listens(Kind::shard), " multi=", queued, " watch=", client.transaction.watched_keys(),
              " qbuf=", input_bytes, " qbuf-free=0 argv-mem=0 multi-mem=", client.transaction.bytes(),
              " rbs=0 rbp=0 obl=", unsent_bytes, " oll=", client.replies.waiting_count(), " omem=", waiting_bytes,
              " tot-mem=", clients.connections().memory_of(client), " events=", client.state.stalled ? "" : "r",
              unsent_bytes > 0 ? "w" : "", " cmd=", last_command_name(client), " user=", client.login.name(),
              " redir=", redirect_of(clients, client), " resp=", static_cast<int>(client.options.resp),
              " lib-name=", client.library, " lib-ver=", client.library_version);
  // Only then, so never in CLIENT INFO: some libraries refuse a field there that they do not know.
  if (client.holds.any()) append_text(out, " held=", client.holds.names());
  out.push_back('\n');
}

void id(CommandContext& call) { call.reply.id(call.client.id); }

void getname(CommandContext& call) {
  if (call.client.options.name.empty()) return call.reply.null();
  call.reply.bulk(call.client.options.name);
}

void setname(CommandContext& call) {
  const std::string error = client_name_error("Client names", call.args[2]);
  if (!error.empty()) return call.reply.error(error);
  if (!call.clients.connections().admit_name(call.client, call.client.options.name, call.args[2]))
    return call.reply.error(kNoRoomForState);
  call.client.options.set_name(call.args[2]);
  call.reply.ok();
}

void setinfo(CommandContext& call) {
  const std::string_view option = call.args[2];
  const std::string_view value = call.args[3];
  const auto is_library = parse_switch(option, "lib-name", "lib-ver");
  if (!is_library) return call.reply.error(concat("ERR Unrecognized option '", option, "'"));
  const std::string error = client_name_error(option, value);
  if (!error.empty()) return call.reply.error(error);
  std::string& kept = *is_library ? call.client.library : call.client.library_version;
  if (!call.clients.connections().admit_name(call.client, kept, value)) return call.reply.error(kNoRoomForState);
  std::string(value).swap(kept);
  call.reply.ok();
}

void client_info(CommandContext& call) {
  std::string text;
  append_description(call.clients, call.client, text);
  call.reply.verbatim(text);
}

void list_if(CommandContext& call, const auto& is_wanted) {
  std::string text;
  for (const Client* client : call.clients.connections().oldest_first()) {
    if (is_wanted(*client)) append_description(call.clients, *client, text);
  }
  call.reply.verbatim(text);
}

void list_by_id(CommandContext& call) {
  std::string text;
  for (const std::string_view arg : call.args.subspan(3)) {
    const auto wanted = parse_int(arg);
    if (!wanted) return call.reply.error("ERR Invalid client ID");
    const Client* client = call.clients.connections().find(static_cast<ClientId>(*wanted));
    if (client != nullptr) append_description(call.clients, *client, text);
  }
  call.reply.verbatim(text);
}

void list(CommandContext& call) {
  if (call.args.size() == 2) return list_if(call, [](const Client&) { return true; });
  if (call.args.size() == 4 && equals_ignoring_case(call.args[2], "type")) {
    const auto type = parse_type(call.args[3]);
    if (!type) return call.reply.error(unknown_type(call.args[3]));
    return list_if(call, [&](const Client& client) { return type_of(client) == type; });
  }
  if (call.args.size() == 4 && equals_ignoring_case(call.args[2], "user")) {
    if (const std::string error = unknown_user(call.clients, call.args[3]); !error.empty())
      return call.reply.error(error);
    return list_if(call, [&](const Client& client) { return client.login.name() == call.args[3]; });
  }
  if (call.args.size() > 3 && equals_ignoring_case(call.args[2], "id")) return list_by_id(call);
  call.reply.error(kSyntax);
}

// The filter of CLIENT KILL. A client must match every part that is given.
struct KillFilter {
  std::optional<ClientId> id;
  std::optional<ClientType> type;
  std::optional<std::string_view> address, local_address, user;
  int64_t age_min = 0;  // of MAXAGE, in seconds
  bool skip_me = true;
};

// Adds an option of CLIENT KILL to the filter. Returns the text of the error, or empty.
std::string add_to_filter(Clients& clients, KillFilter& filter, std::string_view option, std::string_view value) {
  if (equals_ignoring_case(option, "id")) {
    const auto wanted = parse_int(value);
    if (!wanted || *wanted < 1) return "ERR client-id should be greater than 0";
    filter.id = static_cast<ClientId>(*wanted);
  } else if (equals_ignoring_case(option, "maxage")) {
    const auto age = parse_int(value);
    if (!age) return "ERR maxage is not an integer or out of range";
    if (*age < 1) return "ERR maxage should be greater than 0";
    filter.age_min = *age;
  } else if (equals_ignoring_case(option, "type")) {
    filter.type = parse_type(value);
    if (!filter.type) return unknown_type(value);
  } else if (equals_ignoring_case(option, "addr")) {
    filter.address = value;
  } else if (equals_ignoring_case(option, "laddr")) {
    filter.local_address = value;
  } else if (equals_ignoring_case(option, "user")) {
    filter.user = value;
    return unknown_user(clients, value);
  } else if (equals_ignoring_case(option, "skipme")) {
    const auto skip = parse_switch(value, "yes", "no");
    if (!skip) return std::string(kSyntax);
    filter.skip_me = *skip;
  } else {
    return std::string(kSyntax);
  }
  return {};
}

bool fits(CommandContext& call, const KillFilter& filter, const Client& client) {
  if (client.state.closing || client.state.dead) return false;
  if (filter.skip_me && &client == &call.client) return false;
  if (filter.id && *filter.id != client.id) return false;
  if (age_seconds(call.clients, client) < filter.age_min) return false;
  if (filter.type && *filter.type != type_of(client)) return false;
  if (filter.user && *filter.user != client.login.name()) return false;
  if (filter.address && *filter.address != call.clients.env().transport.peer_name(client.conn)) return false;
  return !filter.local_address || *filter.local_address == local_name(call.clients, client);
}

int64_t kill_fitting(CommandContext& call, const KillFilter& filter) {
  int64_t killed = 0;
  for (Client* client : call.clients.connections().oldest_first()) {
    if (!fits(call, filter, *client)) continue;
    ++killed;
    if (client == &call.client) {
      call.clients.connections().close_after_replies(*client);
    } else {
      call.clients.connections().kill(*client);
    }
  }
  return killed;
}

void kill(CommandContext& call) {
  KillFilter filter;
  if (call.args.size() == 3) {  // the old form: by address, and it may kill the caller
    filter.address = call.args[2];
    filter.skip_me = false;
    if (kill_fitting(call, filter) == 0) return call.reply.error("ERR No such client");
    return call.reply.ok();
  }
  for (size_t i = 2; i < call.args.size(); i += 2) {
    if (i + 1 == call.args.size()) return call.reply.error(kSyntax);
    const std::string error = add_to_filter(call.clients, filter, call.args[i], call.args[i + 1]);
    if (!error.empty()) return call.reply.error(error);
  }
  call.reply.integer(kill_fitting(call, filter));
}

void no_evict(CommandContext& call) {
  const auto on = parse_switch(call.args[2], "on", "off");
  if (!on) return call.reply.error(kSyntax);
  call.client.options.no_evict = *on;
  call.reply.ok();
}

void no_touch(CommandContext& call) {
  const auto on = parse_switch(call.args[2], "on", "off");
  if (!on) return call.reply.error(kSyntax);
  call.clients.connections().marks().set(call.client.id, protocol::kNoTouchInDb, *on);
  call.reply.ok();
}

void reply_mode(CommandContext& call) {
  Client& client = call.client;
  if (equals_ignoring_case(call.args[2], "on")) {
    client.options.replies_off = client.options.skip_this = false;
    call.reply.ok();
  } else if (equals_ignoring_case(call.args[2], "off")) {
    client.options.replies_off = true;
  } else if (equals_ignoring_case(call.args[2], "skip")) {
    client.options.skip_next = !client.options.replies_off;
  } else {
    call.reply.error(kSyntax);
  }
}

void pause(CommandContext& call) {
  const Result<PauseRequest> asked = parse_pause(call.args);
  if (!asked.ok()) return call.reply.error(asked.status().message());
  call.clients.pauses().pause(*asked);
  call.reply.ok();
}

void unpause(CommandContext& call) {
  call.clients.pauses().unpause();
  call.reply.ok();
}

void unblock(CommandContext& call) {
  if (call.args.size() > 4) {
    return call.reply.error(
        concat("ERR unknown subcommand or wrong number of arguments for '", call.args[1], "'. Try CLIENT HELP."));
  }
  const auto by_error = call.args.size() == 4 ? parse_switch(call.args[3], "error", "timeout") : false;
  if (!by_error) return call.reply.error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  const auto id = parse_int(call.args[2]);
  if (!id) return call.reply.error(protocol::errors::kNotInteger);
  const std::string_view error = *by_error ? "UNBLOCKED client unblocked via CLIENT UNBLOCK" : "";
  call.reply.integer(call.clients.blocked().unblock(static_cast<ClientId>(*id), error) ? 1 : 0);
}

}  // namespace

std::string describe_client(Clients& clients, const Client& client) {
  std::string line;
  append_description(clients, client, line);
  line.pop_back();
  return line;
}

std::string client_name_error(std::string_view what, std::string_view name) {
  if (name.size() > kClientNameBytesMax) return concat("ERR ", what, " cannot be longer than 1024 bytes.");
  if (std::all_of(name.begin(), name.end(), [](char c) { return c >= '!' && c <= '~'; })) return {};
  return concat("ERR ", what, " cannot contain spaces, newlines or special characters.");
}

void add_client_commands(HandlerTable& table) {
  set_handler(table, CommandId::client_id, id);
  set_handler(table, CommandId::client_getname, getname);
  set_handler(table, CommandId::client_setname, setname);
  set_handler(table, CommandId::client_setinfo, setinfo);
  set_handler(table, CommandId::client_info, client_info);
  set_handler(table, CommandId::client_list, list);
  set_handler(table, CommandId::client_kill, kill);
  set_handler(table, CommandId::client_no_evict, no_evict);
  set_handler(table, CommandId::client_no_touch, no_touch);
  set_handler(table, CommandId::client_reply, reply_mode);
  set_handler(table, CommandId::client_pause, pause);
  set_handler(table, CommandId::client_unpause, unpause);
  set_handler(table, CommandId::client_unblock, unblock);
}

}  // namespace chainring::session
