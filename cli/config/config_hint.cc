#include "cli/config/config_hint.h"

#include <algorithm>
#include <map>
#include <vector>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/config/config_file.h"
#include "cli/config/toml_text.h"

namespace chainring::cli {
namespace {

constexpr size_t kNamesShownMax = 12;

struct Line {
  size_t number;
  std::string_view key, value;
  bool assigns;  // "key = value", as in TOML; otherwise "key value", as in a file of Redis
};

std::vector<Line> lines_of(std::string_view text) {
  if (text.starts_with("\xef\xbb\xbf")) text.remove_prefix(3);
  std::vector<Line> lines;
  size_t number = 0;
  for (size_t begin = 0; begin < text.size();) {
    const size_t end = std::min(text.find('\n', begin), text.size());
    const std::string_view line = trimmed(text.substr(begin, end - begin));
    begin = end + 1;
    ++number;
    if (line.empty() || line.front() == '#') continue;
    const size_t key_end = std::min(line.find_first_of(" \t="), line.size());
    const std::string_view rest = trimmed(line.substr(key_end));
    const bool assigns = rest.starts_with('=');
    lines.push_back({number, line.substr(0, key_end), assigns ? trimmed(rest.substr(1)) : rest, assigns});
  }
  return lines;
}

const SettingSpec* setting_of(const Line& line, Role role) {
  const SettingSpec* spec = find_setting(line.key);
  return spec != nullptr && (spec->roles & role) != 0 && !spec->fixed ? spec : nullptr;
}

// The line with the value in TOML; the error when the setting does not take it.
Result<std::string> as_toml(const SettingSpec& spec, const std::string& value, Role role, size_t number) {
  Settings settings(role);
  if (Status set = settings.set(spec.id, value); !set.ok()) return set;
  if (spec.type == SettingType::secret) return concat(spec.name, " = \"...\"  # the value from line ", number);
  return concat(spec.name, " = ", toml_value(spec, value));
}

bool is_default(const SettingSpec& spec, const std::string& value, Role role) {
  Settings settings(role);
  return settings.set(spec.id, value).ok() && settings.text(spec.id) == Settings(role).text(spec.id);
}

std::string explain_redis_file(const std::vector<Line>& lines, const std::string& file, Role role) {
  std::map<Setting, std::pair<size_t, std::string>> values;  // by setting: the line and the value
  std::vector<std::string> unknown;
  const auto leave_out = [&unknown](std::string_view name) {
    if (std::find(unknown.begin(), unknown.end(), name) == unknown.end()) unknown.push_back(printable(name));
  };
  for (const Line& line : lines) {
    const SettingSpec* spec = setting_of(line, role);
    if (spec == nullptr) {
      leave_out(line.key);
      continue;
    }
    std::string value(unquoted(line.value));
    if (spec->id == Setting::bind) value = value.substr(0, value.find(' '));  // Redis takes several addresses
    auto& [number, known] = values[spec->id];
    const bool adds = spec->type == SettingType::output_limits && !known.empty();  // a line for each class of clients
    known = adds ? concat(known, ' ', value) : value;
    number = line.number;
  }
  const auto says = [&values](Setting id, std::string_view value) {
    return values.contains(id) && equals_ignoring_case(values.at(id).second, value);
  };
  if (says(Setting::appendonly, "yes") && says(Setting::appendfsync, "always")) {  // they are refused together
    values.erase(Setting::appendfsync);
    leave_out("appendfsync");
  }
  std::string same;
  for (const auto& [id, given] : values) {
    const SettingSpec& spec = setting_table()[static_cast<size_t>(id)];
    const Result<std::string> toml = as_toml(spec, given.second, role, given.first);
    if (!toml) {
      leave_out(spec.name);
    } else if (!is_default(spec, given.second, role)) {
      append_text(same, '\n', *toml);
    }
  }
  std::string names;
  for (size_t i = 0; i < std::min(unknown.size(), kNamesShownMax); ++i)
    append_text(names, i == 0 ? "" : ", ", unknown[i]);
  if (unknown.size() > kNamesShownMax) append_text(names, " and ", unknown.size() - kNamesShownMax, " more");
  return concat(file, " is a Redis configuration file, but Chainring reads TOML. ",
                same.empty() ? "The settings that Chainring supports all have their default values."
                             : "The same settings in TOML:",
                same, names.empty() ? "" : concat("\nNot converted: ", names));
}

// Whether TOML itself could read the value.
bool is_toml(std::string_view value) { return parse_toml(concat("x = ", value), "").ok(); }

std::string explain_bare_texts(const std::vector<Line>& lines, const std::string& file, Role role) {
  std::string out;
  for (const Line& line : lines) {
    const SettingSpec* spec = setting_of(line, role);
    const bool is_bare = line.value.find_first_of("\"'[{") != 0;  // otherwise TOML's own message tells more
    if (spec == nullptr || !line.assigns || !is_bare || is_toml(line.value)) continue;
    const std::string value(trimmed(line.value.substr(0, line.value.find(" #"))));
    const Result<std::string> toml = as_toml(*spec, value, role, line.number);
    append_text(out, out.empty() ? "" : "\n", file, ':', line.number, ": ",
                toml ? concat("not valid TOML; write: ", *toml) : std::string(toml.status().message()));
  }
  return out;
}

}  // namespace

std::string explain_config(std::string_view text, const std::string& file, Role role) {
  if (!is_utf8(text)) return "";
  const std::vector<Line> lines = lines_of(text);
  const auto assigns = [](const Line& line) { return line.assigns; };
  const auto is_known = [](const Line& line) { return !line.value.empty() && find_setting(line.key) != nullptr; };
  const bool of_redis =
      std::none_of(lines.begin(), lines.end(), assigns) && std::any_of(lines.begin(), lines.end(), is_known);
  return of_redis ? explain_redis_file(lines, file, role) : explain_bare_texts(lines, file, role);
}

}  // namespace chainring::cli
