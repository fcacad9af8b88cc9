#include "session/diagnostics/monitors.h"

#include "session/client/connections.h"

namespace chainring::session {
namespace {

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

}  // namespace

// Neither passwords nor what operators do is shown.
void Monitors::show(const protocol::CommandSpec& command, std::span<const std::string_view> args, uint8_t db,
                    std::string_view address) {
  const bool secret = command.has(protocol::kAdmin | protocol::kNoAuth);
  const bool hidden = command.has(protocol::kSkipMonitor) && !protocol::takes_keys(command);
  if (secret || hidden) return;
  size_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size();
  constexpr size_t kQuotedMost = 4;  // an argument may become so many times as long
  const bool fits = kept_.size() + kQuotedMost * bytes < kKeptBytesMax;
  if (!fits && !any()) return;
  std::string line = concat('+', env_.now.wall / 1000, '.');
  const std::string micros = concat(env_.now.wall % 1000 * kMicrosPerMilli);
  line.append(6 - std::min<size_t>(micros.size(), 6), '0');
  append_text(line, micros, " [", static_cast<int>(db), ' ', address, ']');
  for (const std::string_view arg : args) {
    line.push_back(' ');
    append_quoted(line, arg);
  }
  line.append("\r\n");
  if (keeps_ && fits) kept_.append(line);
  show_lines(line);
}

void Monitors::show_script(const protocol::ScriptRan& ran) {
  for (const protocol::ScriptRan::Call& call : ran.calls) {
    protocol::RequestParser parser;
    const bool whole = parser.parse(call.request) == protocol::RequestParser::State::ready && !parser.args().empty();
    const protocol::CommandSpec* const command = whole ? protocol::find_command(parser.args()) : nullptr;
    if (command != nullptr) show(*command, parser.args(), call.db, "lua");
  }
}

void Monitors::show_lines(std::string_view lines) {
  CommonMessage message{lines};
  for (const ClientId id : monitors_) connections_.push(id, message);
}

}  // namespace chainring::session
