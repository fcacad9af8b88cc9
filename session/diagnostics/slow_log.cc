#include "session/diagnostics/slow_log.h"

#include "session/client/connections.h"

namespace chainring::session {
namespace {

// The position from which on all arguments may be secret. A rule may stand where the user's name was forgotten, and a
// dry run may try a command that has a password.
size_t first_secret(const protocol::CommandSpec& command) {
  if (command.has(protocol::kNoAuth)) return 1;
  if (command.id == protocol::CommandId::acl_setuser || command.id == protocol::CommandId::acl_replace) return 2;
  return command.id == protocol::CommandId::acl_dryrun ? 4 : SIZE_MAX;
}

std::vector<std::string_view> without_secrets(std::span<const std::string_view> args) {
  std::vector<std::string_view> shown(args.begin(), args.end());
  const protocol::CommandSpec* const command = args.empty() ? nullptr : protocol::find_command(args);
  if (command == nullptr) return shown;
  for (size_t i = first_secret(*command); i < shown.size(); ++i) shown[i] = SlowLog::kRedacted;
  if (command->id != protocol::CommandId::config_set) return shown;
  // The value of a misspelled setting may be a password, too.
  for (size_t i = 2; i + 1 < shown.size(); i += 2) {
    const SettingSpec* const spec = find_setting(shown[i]);
    if (spec == nullptr || spec->type == SettingType::secret) shown[i + 1] = SlowLog::kRedacted;
  }
  return shown;
}

}  // namespace

[[gnu::noinline]] void SlowLog::note(Ticket ticket, std::span<const std::string_view> args, Micros duration,
                                     std::string_view server) {
  Entry entry{next_id_++, env_.now.wall, duration, shortened(without_secrets(args)), {}, {}};
  if (const Client* const client = connections_.find(ticket.client)) {
    entry.address = env_.transport.peer_name(client->conn);
    entry.name = client->options.name;
  }
  if (!server.empty()) append_text(entry.name, entry.name.empty() ? "" : " ", "at ", server);
  entries_.push_front(std::move(entry));
  while (std::ssize(entries_) > env_.settings.number(Setting::slowlog_max_len)) entries_.pop_back();
}

std::vector<std::string> SlowLog::shortened(std::span<const std::string_view> args) {
  std::vector<std::string> kept;
  const size_t count = std::min(args.size(), kArgsMax);
  for (size_t i = 0; i < count; ++i) {
    if (i + 1 == kArgsMax && args.size() > kArgsMax) {
      kept.push_back(concat("... (", args.size() - kArgsMax + 1, " more arguments)"));
    } else {
      kept.push_back(shortened(args[i]));
    }
  }
  return kept;
}

std::string SlowLog::shortened(std::string_view arg) {
  if (arg.size() <= kArgBytesMax) return std::string(arg);
  return concat(arg.substr(0, kArgBytesMax), "... (", arg.size() - kArgBytesMax, " more bytes)");
}

}  // namespace chainring::session
