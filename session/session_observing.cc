// What the session notes about requests for MONITOR, SLOWLOG and LATENCY, and commands that it runs for other
// processes.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/settings/settings.h"
#include "base/text.h"
#include "session/commands/commands.h"
#include "session/session.h"

namespace chainring::session {
namespace {

using protocol::CommandId;
using protocol::CommandSpec;

// An argument as MONITOR shows it.
void append_quoted(std::string& out, std::string_view text) {
  constexpr std::string_view kHex = "0123456789abcdef";
  out.push_back('"');
  for (const char c : text) {
    const auto byte = static_cast<uint8_t>(c);
    const size_t known = std::string_view("\n\r\t\a\b\\\"").find(c);
    if (known != std::string_view::npos) {
      append_text(out, '\\', "nrtab\\\""[known]);
    } else if (byte >= 0x20 && byte < 0x7f) {
      out.push_back(c);
    } else {
      append_text(out, "\\x", kHex[byte >> 4], kHex[byte & 15]);
    }
  }
  out.push_back('"');
}

// The arguments without passwords, which no log may have.
std::vector<std::string_view> without_secrets(std::span<const std::string_view> args) {
  constexpr std::string_view kHidden = "(redacted)";
  std::vector<std::string_view> shown(args.begin(), args.end());
  const CommandSpec* const command = protocol::find_command(args);
  if (command == nullptr) return shown;
  if (command->has(protocol::kNoAuth)) {
    std::fill(shown.begin() + 1, shown.end(), kHidden);
  } else if (command->id == CommandId::config_set) {
    for (size_t i = 2; i + 1 < shown.size(); i += 2) {
      const SettingSpec* const spec = find_setting(shown[i]);
      if (spec != nullptr && spec->type == SettingType::secret) shown[i + 1] = kHidden;
    }
  }
  return shown;
}

}  // namespace

void Session::add_monitor(Client& client) {
  if (!std::exchange(client.monitors, true)) monitors_.push_back(client.id);
}

// Neither passwords nor what operators do is shown.
void Session::show_to_monitors(const protocol::CommandSpec& command, std::span<const std::string_view> args, uint8_t db,
                               std::string_view address) {
  const bool secret = command.has(protocol::kAdmin | protocol::kNoAuth);
  const bool hidden = command.has(protocol::kSkipMonitor) && !protocol::takes_keys(command);
  if (secret || hidden) return;
  size_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size();
  constexpr size_t kQuotedMost = 4;  // an argument may become so many times as long
  const bool fits = monitored_.size() + kQuotedMost * bytes < Clients::kMonitoredBytesMax;
  if (!fits && !any_monitors()) return;
  std::string line = concat('+', now_.wall / 1000, '.');
  const std::string micros = concat(now_.wall % 1000 * kMicrosPerMilli);
  line.append(6 - std::min<size_t>(micros.size(), 6), '0');
  append_text(line, micros, " [", static_cast<int>(db), ' ', address, ']');
  for (const std::string_view arg : args) {
    line.push_back(' ');
    append_quoted(line, arg);
  }
  line.append("\r\n");
  if (keeps_monitored_ && fits) monitored_.append(line);
  show_monitored(line);
}

void Session::script_ran(Ticket ticket, const protocol::ScriptRan& ran) {
  for (const protocol::ScriptRan::Call& call : ran.calls) {
    protocol::RequestParser parser;
    const bool whole = parser.parse(call.request) == protocol::RequestParser::State::ready && !parser.args().empty();
    const CommandSpec* const command = whole ? protocol::find_command(parser.args()) : nullptr;
    if (command != nullptr) show_to_monitors(*command, parser.args(), call.db, "lua");
  }
  tracking_.script_read(ticket.client, ticket.position, ran.read_all, ran.read);
}

void Session::show_monitored(std::string_view lines) {
  if (!any_monitors()) return;
  for (const ClientId id : monitors_) push(id, lines);
}

bool Session::any_monitors() {
  std::erase_if(monitors_, [this](ClientId id) {
    const Client* const monitor = find(id);
    return monitor == nullptr || !monitor->monitors;
  });
  return !monitors_.empty();
}

void Session::note_slow(Ticket ticket, std::span<const std::string_view> args, Micros duration,
                        std::string_view server) {
  const int64_t entries_max = settings_.number(Setting::slowlog_max_len);
  SlowLog::Entry entry;
  entry.at = now_.wall;
  entry.duration = duration;
  entry.args = SlowLog::shortened(args);
  if (const Client* const client = find(ticket.client)) {
    entry.address = transport_.peer_name(client->conn);
    entry.name = client->name;
  }
  if (!server.empty()) append_text(entry.name, entry.name.empty() ? "" : " ", "at ", server);
  slow_log_.add(std::move(entry), static_cast<size_t>(entries_max));
}

// No clock is read for what is answered within a turn. But whoever lets every command be noted, gets these, too.
void Session::note_answered_at_once(const Client& client, std::span<const std::string_view> args) {
  if (settings_.number(Setting::slowlog_log_slower_than) != 0) return;
  note_slow({client.id, 0}, without_secrets(args), 0, {});
}

void Session::note_event(std::string_view event, std::string_view of, Micros duration) {
  const int64_t threshold = settings_.number(Setting::latency_monitor_threshold);
  const int64_t length = duration / kMicrosPerMilli;
  if (threshold == 0 || length < threshold) return;
  latency_events_.add(of.empty() ? std::string(event) : concat(event, of), now_.wall, length);
}

void Session::note_duration(CommandId command, Micros duration) {
  if (command == CommandId::count_) return;
  const bool fast = (protocol::command(command).flags & protocol::kFast) != 0;
  note_event(fast ? "fast-command" : "command", {}, duration);
}

std::string Session::run_for(ClientId caller, std::span<const std::string_view> args, protocol::RespVersion resp) {
  const CommandSpec* const command = protocol::find_command(args);
  const Handler handler = command == nullptr ? nullptr : find_handler(command->id);
  ASSERT(handler != nullptr, "it is one of the session's own commands");
  std::string text;
  protocol::ReplyWriter reply(text, resp);
  Client elsewhere(0, kNoConn, now_.mono);
  Client* const here = find(caller);
  CommandContext call{*this, here == nullptr ? elsewhere : *here, args, reply};
  handler(call);
  return text;
}

}  // namespace chainring::session
