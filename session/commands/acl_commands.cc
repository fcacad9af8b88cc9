// The ACL commands that change no user. They answer from this process's own list of users.

#include <algorithm>
#include <map>

#include "protocol/command/command_docs.h"
#include "session/commands/commands.h"

namespace chainring::session {
namespace {

using protocol::CommandId;

void refuse_acl_arguments(CommandContext& call) {
  call.reply.error(
      concat("ERR unknown subcommand or wrong number of arguments for '", call.args[1], "'. Try ACL HELP."));
}

// ---- users ------------------------------------------------------------------------------------------------------

void whoami(CommandContext& call) { call.reply.bulk(call.client.login.name()); }

// Writes the lines of all users in the order of their names, or only the names.
template <bool kWholeLines>
void list_users(CommandContext& call) {
  const std::string default_line = call.clients.logins().user_named(kDefaultUser)->line();
  std::map<std::string_view, std::string_view> lines = {{kDefaultUser, default_line}};
  for (const std::string& line : call.clients.users().list().lines) lines.emplace(protocol::name_in_line(line), line);
  call.reply.array(lines.size());
  for (const auto& [name, line] : lines) call.reply.bulk(kWholeLines ? line : name);
}

void write_rules(std::string_view field, const std::vector<std::string>& rules, protocol::ReplyWriter& reply) {
  reply.bulk(field);
  reply.bulk(join_with(" ", rules));
}

// Three fields of a map.
void write_selector(const protocol::Selector& selector, protocol::ReplyWriter& reply) {
  write_rules("commands", selector.commands().rules(), reply);
  write_rules("keys", selector.key_rules(), reply);
  write_rules("channels", selector.channel_rules(), reply);
}

void getuser(CommandContext& call) {
  const protocol::UserRef user = call.clients.logins().user_named(call.args[2]);
  if (user == nullptr) return call.reply.null();
  call.reply.map(6);
  call.reply.bulk("flags");
  const std::vector<std::string_view> flags = user->flags();
  call.reply.set(flags.size());
  for (const std::string_view flag : flags) call.reply.bulk(flag);
  call.reply.bulk("passwords");
  call.reply.array(user->hashes().size());
  for (const std::string& hash : user->hashes()) call.reply.bulk(hash);
  const std::span<const protocol::Selector> selectors = user->rights().selectors();
  write_selector(selectors.front(), call.reply);
  call.reply.bulk("selectors");
  call.reply.array(selectors.size() - 1);
  for (const protocol::Selector& selector : selectors.subspan(1)) {
    call.reply.map(3);
    write_selector(selector, call.reply);
  }
}

void dry_run(CommandContext& call) {
  const protocol::UserRef user = call.clients.logins().user_named(call.args[2]);
  if (user == nullptr) return call.reply.error(concat("ERR User '", call.args[2], "' not found"));
  const std::span<const std::string_view> request = call.args.subspan(3);
  const protocol::CommandSpec* const command = protocol::find_command(request);
  if (command == nullptr || (command->has(protocol::kContainer) && request.size() > 1)) {
    return call.reply.error(concat("ERR Command '", request[0], "' not found"));
  }
  if (!protocol::arity_fits(*command, request.size())) {
    return call.reply.error(protocol::errors::wrong_arity(command->name));
  }
  const std::optional<protocol::Denial> denial = user->rights().judge(*command, request);
  denial ? call.reply.bulk(denial->text(user->name(), true)) : call.reply.ok();
}

// ---- ACL CAT and ACL GENPASS ------------------------------------------------------------------------------------

void list_categories(CommandContext& call) {
  if (call.args.size() > 3) return refuse_acl_arguments(call);
  protocol::answer_categories(call.args.subspan(2), call.reply);
}

// The Clients' Random is of no use here, because one of its numbers reveals all later ones.
void generate_password(CommandContext& call) {
  constexpr int64_t kDefaultBits = 256;
  constexpr int64_t kBitsMax = 4096;
  if (call.args.size() > 3) return refuse_acl_arguments(call);
  const std::optional<int64_t> bits = call.args.size() == 3 ? parse_int(call.args[2]) : kDefaultBits;
  if (!bits) return call.reply.error(protocol::errors::kNotInteger);
  if (*bits <= 0 || *bits > kBitsMax) {
    return call.reply.error(
        concat("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to ",
               kBitsMax));
  }
  const auto read_entropy = call.clients.facts().read_entropy;
  if (read_entropy == nullptr) return call.reply.error("ERR this process has no source of secure random numbers");
  const auto digits = static_cast<size_t>((*bits + 3) / 4);
  std::string password;
  for (uint64_t drawn = 0; password.size() < digits; drawn >>= 4) {
    if (password.size() % (2 * sizeof drawn) == 0) drawn = read_entropy();
    password += hex(drawn & 15);
  }
  call.reply.bulk(password);
}

// ---- ACL LOG ----------------------------------------------------------------------------------------------------

void write_refusal(const RefusalLog::Entry& entry, Millis now, protocol::ReplyWriter& reply) {
  const auto text = [&reply](std::string_view name, std::string_view value) {
    reply.bulk(name);
    reply.bulk(value);
  };
  const auto number = [&reply](std::string_view name, auto value) {
    reply.bulk(name);
    reply.integer(static_cast<int64_t>(value));
  };
  reply.map(10);
  number("count", entry.count);
  text("reason", entry.event.reason);
  text("context", entry.event.context);
  text("object", entry.event.object);
  text("username", entry.event.user);
  reply.bulk("age-seconds");
  reply.number(static_cast<double>(now - entry.updated_at) / 1000);
  text("client-info", entry.client);
  number("entry-id", entry.id);
  number("timestamp-created", entry.created_at);
  number("timestamp-last-updated", entry.updated_at);
}

void show_refusals(CommandContext& call) {
  constexpr int64_t kDefaultCount = 10;
  if (call.args.size() > 3) return refuse_acl_arguments(call);
  RefusalLog& log = call.clients.refusal_log();
  if (call.args.size() == 3 && equals_ignoring_case(call.args[2], "reset")) {
    log.clear();
    return call.reply.ok();
  }
  const std::optional<int64_t> count = call.args.size() == 3 ? parse_int(call.args[2]) : kDefaultCount;
  if (!count) return call.reply.error(protocol::errors::kNotInteger);
  const auto shown = static_cast<size_t>(std::clamp<int64_t>(*count, 0, std::ssize(log.entries())));
  call.reply.array(shown);
  for (size_t i = 0; i < shown; ++i) write_refusal(log.entries()[i], call.clients.env().now.wall, call.reply);
}

}  // namespace

void add_acl_commands(HandlerTable& table) {
  set_handler(table, CommandId::acl_cat, list_categories);
  set_handler(table, CommandId::acl_dryrun, dry_run);
  set_handler(table, CommandId::acl_genpass, generate_password);
  set_handler(table, CommandId::acl_getuser, getuser);
  set_handler(table, CommandId::acl_list, list_users<true>);
  set_handler(table, CommandId::acl_log, show_refusals);
  set_handler(table, CommandId::acl_users, list_users<false>);
  set_handler(table, CommandId::acl_whoami, whoami);
}

}  // namespace chainring::session
