#include "server/config/config_lines.h"

#include <algorithm>

#include "base/settings/redis_settings.h"
#include "base/settings/typed_list.h"
#include "base/text.h"
#include "protocol/resp.h"

namespace chainring::server {

std::vector<ConfigLine> config_lines(std::string_view text) {
  constexpr std::string_view kLeadingMark = "\xef\xbb\xbf";
  std::vector<ConfigLine> lines;
  for (size_t number = 1; !text.empty(); ++number) {
    if (text.starts_with(kLeadingMark)) text.remove_prefix(kLeadingMark.size());
    const size_t end = std::min(text.find_first_of("\r\n"), text.size());
    const std::string_view line = trimmed(text.substr(0, end));
    text.remove_prefix(std::min(end + (text.substr(end).starts_with("\r\n") ? 2 : 1), text.size()));
    if (line.empty() || line.front() == '#') continue;
    const size_t key_end = std::min(line.find_first_of(" \t="), line.size());
    const std::string_view rest = trimmed(line.substr(key_end));
    const bool assigns = rest.starts_with('=');
    lines.push_back({number, line, line.substr(0, key_end), assigns ? trimmed(rest.substr(1)) : rest, assigns});
  }
  return lines;
}

bool is_redis_conf(std::string_view text) {
  const std::vector<ConfigLine> lines = config_lines(text);
  const auto is_known = [](const ConfigLine& line) { return !line.value.empty() && is_setting_name(line.key); };
  return std::ranges::none_of(lines, &ConfigLine::assigns) && std::ranges::any_of(lines, is_known);
}

// A redis.conf is quoted like an inline command. The parser skips an empty one.
std::optional<std::vector<std::string>> split_as_configuration(std::string_view text) {
  if (trimmed(text).empty()) return std::vector<std::string>();
  const std::string request = concat(' ', text, '\n');
  protocol::RequestParser parser({.inline_bytes_max = request.size()});
  if (parser.parse(request) != protocol::RequestParser::State::ready) return std::nullopt;
  return std::vector<std::string>(parser.args().begin(), parser.args().end());
}

}  // namespace chainring::server
