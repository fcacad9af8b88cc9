#include "session/diagnostics/slow_log.h"

#include "session/client/connections.h"

namespace chainring::session {

void SlowLog::note(Ticket ticket, std::span<const std::string_view> args, Micros duration, std::string_view server) {
  Entry entry{next_id_++, env_.now.wall, duration, shortened(args), {}, {}};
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
    const std::string_view arg = args[i];
    if (i + 1 == kArgsMax && args.size() > kArgsMax) {
      kept.push_back(concat("... (", args.size() - kArgsMax + 1, " more arguments)"));
    } else if (arg.size() > kArgBytesMax) {
      kept.push_back(concat(arg.substr(0, kArgBytesMax), "... (", arg.size() - kArgBytesMax, " more bytes)"));
    } else {
      kept.emplace_back(arg);
    }
  }
  return kept;
}

// The arguments without passwords, which no log may have.
std::vector<std::string_view> SlowLog::without_secrets(std::span<const std::string_view> args) {
  constexpr std::string_view kHidden = "(redacted)";
  std::vector<std::string_view> shown(args.begin(), args.end());
  const protocol::CommandSpec* const command = protocol::find_command(args);
  if (command == nullptr) return shown;
  if (command->has(protocol::kNoAuth)) {
    std::fill(shown.begin() + 1, shown.end(), kHidden);
  } else if (command->id == protocol::CommandId::config_set) {
    for (size_t i = 2; i + 1 < shown.size(); i += 2) {
      const SettingSpec* const spec = find_setting(shown[i]);
      if (spec != nullptr && spec->type == SettingType::secret) shown[i + 1] = kHidden;
    }
  }
  return shown;
}

}  // namespace chainring::session
