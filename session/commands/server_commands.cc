// COMMAND, CONFIG, INFO, TIME, ROLE, WAIT, LOLWUT, MEMORY DOCTOR and every HELP.
#include <algorithm>
#include <map>

#include "base/release.h"
#include "peer/secret.h"
#include "protocol/command/backup.h"
#include "protocol/command/blocking.h"
#include "protocol/command/command_docs.h"
#include "protocol/error_kind.h"
#include "protocol/glob.h"
#include "protocol/redis_version.h"
#include "session/commands/commands.h"

namespace chainring::session {
namespace {

using protocol::CommandId;

// ---- CONFIG -----------------------------------------------------------------------------------------------------

bool is_ours(const SettingSpec& spec, const Settings& settings) { return (spec.roles & settings.role()) != 0; }

bool is_peer_secret(Setting id) { return id == Setting::peer_secret || id == Setting::peer_secret_previous; }

// These settings have no effect once the user `default` has passwords of its own [default-taken-over].
bool is_superseded(Setting id, const Environment& env) {
  return (id == Setting::requirepass || id == Setting::requirepass_previous) && env.users.default_user() != nullptr;
}

// The peers' secrets are shown to no client.
bool is_shown(const SettingSpec& spec, const Environment& env) {
  return is_ours(spec, env.settings) && !is_peer_secret(spec.id) && !is_superseded(spec.id, env);
}

const SettingSpec* find_own_setting(std::string_view name, const Settings& settings) {
  const SettingSpec* spec = find_setting(name);
  return spec != nullptr && is_ours(*spec, settings) ? spec : nullptr;
}

void config_get(CommandContext& call) {
  const Settings& settings = call.clients.env().settings;
  const auto table = setting_table();
  const auto aliases = setting_aliases();
  const auto name_at = [&](size_t at) { return at < table.size() ? table[at].name : aliases[at - table.size()].name; };
  std::map<size_t, Setting> found;  // by their places in the two lists
  for (const std::string_view pattern : call.args.subspan(2)) {
    protocol::Glob glob(pattern, protocol::GlobCase::ignored);
    const bool is_name = pattern.find_first_of("*?[\\") == std::string_view::npos;
    for (size_t at = 0; at < table.size() + aliases.size(); ++at) {
      if ((is_name && pattern.size() != name_at(at).size()) || !glob.matches(name_at(at))) continue;
      const SettingSpec& spec = table[at < table.size() ? at : static_cast<size_t>(aliases[at - table.size()].setting)];
      if (is_shown(spec, call.clients.env())) found.emplace(at, spec.id);
    }
  }
  call.reply.map(found.size());
  for (const auto& [at, id] : found) {
    call.reply.bulk(name_at(at));
    call.reply.bulk(settings.text(id));
  }
}

// A client may change the peers' secret only when it knows the present one, and names it as one of the two new values;
// or when it keeps the previous one, by naming it. Otherwise every client with the password could let processes of its
// own join the cluster. To forget the previous one lets nobody in.
bool may_change_peer_secret(const Settings& settings, std::span<const std::string_view> pairs) {
  const std::string_view present = settings.text(Setting::peer_secret);
  const std::string_view previous = settings.text(Setting::peer_secret_previous);
  bool lets_in = false, is_named = present.empty();
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const Setting id = find_own_setting(pairs[i], settings)->id;
    if (!is_peer_secret(id)) continue;
    const std::string_view value = pairs[i + 1];
    const bool is_previous = id == Setting::peer_secret_previous;
    lets_in |= !is_previous || !value.empty();
    is_named |= peer::secrets_equal(present, value) ||
                (is_previous && !previous.empty() && peer::secrets_equal(previous, value));
  }
  return is_named || !lets_in;
}

std::string config_failure(std::string_view name, std::string_view why) {
  return concat("ERR CONFIG SET failed (possibly related to argument '", name, "') - ", why);
}

// Sets all pairs in `settings`. Returns the text of the error, or empty.
std::string set_all(Settings& settings, std::span<const std::string_view> pairs) {
  std::vector<Setting> seen;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const SettingSpec* spec = find_own_setting(pairs[i], settings);
    if (spec == nullptr) {
      return concat("ERR Unknown option or number of arguments for CONFIG SET - '", pairs[i], "'");
    }
    if (!spec->live && !spec->fixed) return config_failure(pairs[i], "can't set immutable config");
    if (std::find(seen.begin(), seen.end(), spec->id) != seen.end()) {
      return config_failure(pairs[i], "duplicate parameter");
    }
    seen.push_back(spec->id);
    const bool taken_back = settings.role() == kRouterRole && spec->shared && pairs[i + 1] == kOwnValue;
    if (taken_back) continue;
    const Status status = settings.set(spec->id, pairs[i + 1]);
    if (!status.ok()) return config_failure(pairs[i], status.message());
  }
  return {};
}

// The error that CONFIG SET gets, or empty. `changed`: a copy of the settings, so that either all change or none.
std::string refuse_change(const Environment& env, std::span<const std::string_view> args, Settings& changed) {
  const Settings& settings = env.settings;
  if (args.size() % 2 != 0) return std::string(protocol::errors::kSyntax);
  if (std::string error = set_all(changed, args.subspan(2)); !error.empty()) return error;
  for (size_t i = 2; i < args.size(); i += 2) {
    if (!is_superseded(find_setting(args[i])->id, env)) continue;
    return config_failure(args[i], "the coordinators keep the passwords of the user default; use ACL SETUSER default");
  }
  const bool removes_secret =
      changed.text(Setting::peer_secret).empty() && !settings.text(Setting::peer_secret).empty();
  if (removes_secret && !env.users.list().lines.empty()) {
    return config_failure("peer-secret", "a cluster with users needs a peer secret");  // [secret-first]
  }
  const Status rules = changed.validate();
  const bool breaks_rules = !rules.ok() && settings.validate().ok();
  return breaks_rules ? concat("ERR CONFIG SET failed - ", rules.message()) : std::string();
}

void config_set(CommandContext& call) {
  Settings& settings = call.clients.env().settings;
  Settings changed = settings;
  const std::string error = refuse_change(call.clients.env(), call.args, changed);
  if (!error.empty()) return call.reply.error(error);
  if (!may_change_peer_secret(settings, call.args.subspan(2))) {
    call.clients.logins().note_failure(call.client);
    return call.reply.error(
        concat(protocol::phrases::kNeedsPeerSecret, ", too: CONFIG SET peer-secret NEW peer-secret-previous PRESENT"));
  }
  if (const auto& load = call.clients.facts().load_files) {
    const Status loaded = load(changed, call.args.subspan(2));
    if (!loaded.ok()) return call.reply.error(concat("ERR CONFIG SET failed - ", loaded.message()));
  }
  settings = std::move(changed);
  call.clients.overrides().note_own(call.args.subspan(2), settings);
  call.clients.settings_changed();
  if (const auto& notify = call.clients.facts().on_config_set) notify(settings, call.args.subspan(2));
  call.reply.ok();
}

void config_resetstat(CommandContext& call) {
  call.clients.reset_statistics();
  call.reply.ok();
}

void config_rewrite(CommandContext& call) {
  const auto& rewrite = call.clients.facts().rewrite_config;
  if (!rewrite) return call.reply.error("ERR The server is running without a config file");
  // The coordinators keep what is set for all. In the file it could not be taken back.
  const Status written = rewrite(call.clients.overrides().own(call.clients.env().settings));
  if (!written.ok()) return call.reply.error(concat("ERR Rewriting config file: ", written.message()));
  call.reply.ok();
}

// ---- the server -------------------------------------------------------------------------------------------------

// Not client.last_command: within a transaction that is EXEC.
void command(CommandContext& call) {
  protocol::answer_command(*protocol::find_command(call.args), call.args, call.reply);
}

void help(CommandContext& call) {
  const protocol::CommandSpec* container = protocol::find_command(call.args[0]);
  ASSERT(container != nullptr, "a subcommand has a container");
  protocol::answer_help(*container, call.reply);
}

void info(CommandContext& call) {
  call.reply.verbatim(info_text(call.clients, call.client.options.db, call.args.subspan(1)));
}

void time(CommandContext& call) {
  const Millis now = call.clients.env().now.wall;
  call.reply.array(2);
  call.reply.bulk_integer(now / 1000);
  call.reply.bulk_integer(now % 1000 * kMicrosPerMilli);
}

// To clients every process is a master that takes writes. Copies of the data are the cluster's own affair.
void role(CommandContext& call) {
  call.reply.array(3);
  call.reply.bulk("master");
  call.reply.integer(0);
  call.reply.array(0);
}

// A write is acknowledged only when all members of its chain have it, and WAIT runs when all earlier requests of the
// client are answered. So there is nothing more to wait for.
void wait(CommandContext& call) {
  const std::string_view error = protocol::wait_error(call.args, call.clients.env().now.wall);
  if (!error.empty()) return call.reply.error(error);
  call.reply.integer(call.clients.env().backend.replicas(call.client.written.places()));
  call.client.written.waited();
}

// The same holds for the disks [sync-in-parallel]. Any log that counts stands for the local one.
void waitaof(CommandContext& call) {
  const std::optional<int64_t> local = parse_int(call.args[1]);
  if (!local) return call.reply.error(protocol::errors::kNotInteger);
  if (*local < 0 || *local > 1) return call.reply.error("ERR value is out of range, value must between 0 and 1");
  const std::string_view error = protocol::wait_error(call.args.subspan(1), call.clients.env().now.wall);
  if (!error.empty()) return call.reply.error(error);
  const auto logs =
      static_cast<int64_t>(call.clients.env().backend.complete_logs(call.client.written.places()).value_or(0));
  call.reply.array(2);
  call.reply.integer(std::min<int64_t>(logs, 1));
  call.reply.integer(std::max<int64_t>(logs - 1, 0));
  call.client.written.waited();
}

void lolwut(CommandContext& call) {
  constexpr std::string_view kPicture =
      "      o---o\n"
      "     /     \\\n"
      "    o       o     a chain of three,\n"
      "     \\     /      closed to a ring\n"
      "      o---o\n\n";
  call.reply.verbatim(
      concat(kPicture, "Redis ver. ", protocol::kRedisVersion, ", Chainring ver. ", kChainringVersion, '\n'));
}

// Routers have their Backend answer instead.
void ask_router(CommandContext& call) { call.reply.error(protocol::kAskRouter); }

void module_list(CommandContext& call) { call.reply.array(0); }

void memory_stats(CommandContext& call) { write_memory_stats(call.clients, call.reply); }

void memory_purge(CommandContext& call) {
  if (Allocator* const allocator = call.clients.facts().allocator) allocator->purge(true);
  call.reply.simple("OK");
}

void memory_doctor(CommandContext& call) { call.reply.verbatim(memory_advice(call.clients)); }

}  // namespace

SettingForAll split_setting(Clients& clients, std::span<const std::string_view> args) {
  const std::vector<std::string> whole(args.begin(), args.end());
  const CommandId command = protocol::find_command(args)->id;
  if (command == CommandId::client_unpause) return {whole, whole};  // a transaction may have paused clients here alone
  if (command != CommandId::config_set) return {whole, {}};
  Settings& settings = clients.env().settings;
  Settings changed = settings;
  const bool refused =
      !refuse_change(clients.env(), args, changed).empty() || !may_change_peer_secret(settings, args.subspan(2));
  if (refused) return {{}, whole};
  SettingForAll split = {{"CONFIG", "SET"}, {"CONFIG", "SET"}};
  for (size_t i = 2; i < args.size(); i += 2) {
    const SettingSpec& spec = *find_setting(args[i]);
    std::vector<std::string>& part = spec.shared ? split.told : split.own;
    // A leader of the previous release reads only the plain form of a list.
    const std::string_view value = spec.is_list && args[i + 1] != kOwnValue ? changed.text(spec.id) : args[i + 1];
    part.insert(part.end(), {std::string(spec.name), std::string(value)});
    // Who looks for what is wrong with the coordinators needs the log of this process.
    if (spec.id != Setting::loglevel) continue;
    clients.overrides().set_early(spec.id, args[i + 1], settings);
    clients.settings_changed();
  }
  if (split.told.size() == 2) split.told.clear();
  if (split.own.size() == 2) split.own.clear();
  return split;
}

void add_server_commands(HandlerTable& table) {
  for (const CommandId id : {CommandId::command, CommandId::command_count, CommandId::command_docs,
                             CommandId::command_getkeys, CommandId::command_getkeysandflags, CommandId::command_help,
                             CommandId::command_info, CommandId::command_list}) {
    set_handler(table, id, command);
  }
  for (const CommandId id :
       {CommandId::client_help, CommandId::config_help, CommandId::memory_help, CommandId::object_help,
        CommandId::ring_help, CommandId::cluster_help, CommandId::xgroup_help, CommandId::xinfo_help,
        CommandId::script_help, CommandId::function_help, CommandId::pubsub_help, CommandId::acl_help,
        CommandId::latency_help, CommandId::slowlog_help, CommandId::module_help, CommandId::hotkeys_help}) {
    set_handler(table, id, help);
  }
  for (const CommandId id : protocol::kBackupCommands) set_handler(table, id, ask_router);
  set_handler(table, CommandId::config_get, config_get);
  set_handler(table, CommandId::config_set, config_set);
  set_handler(table, CommandId::config_resetstat, config_resetstat);
  set_handler(table, CommandId::config_rewrite, config_rewrite);
  set_handler(table, CommandId::info, info);
  set_handler(table, CommandId::time, time);
  set_handler(table, CommandId::role, role);
  set_handler(table, CommandId::wait, wait);
  set_handler(table, CommandId::waitaof, waitaof);
  set_handler(table, CommandId::lolwut, lolwut);
  set_handler(table, CommandId::memory_doctor, memory_doctor);
  set_handler(table, CommandId::memory_purge, memory_purge);
  set_handler(table, CommandId::memory_stats, memory_stats);
  set_handler(table, CommandId::module_list, module_list);
}

}  // namespace chainring::session
