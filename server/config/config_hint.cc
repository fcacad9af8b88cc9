#include "server/config/config_hint.h"

#include "base/text.h"
#include "base/utf8.h"
#include "server/config/config_file.h"
#include "server/config/config_lines.h"
#include "server/config/toml_text.h"

namespace chainring::server {
namespace {

const SettingSpec* setting_of(const ConfigLine& line, Role role) {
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

// Whether TOML itself could read the value.
bool is_toml(std::string_view value) { return parse_toml(concat("x = ", value), "").ok(); }

}  // namespace

std::string explain_config(std::string_view text, const std::string& file, Role role) {
  if (!is_utf8(text)) return "";
  std::string out;
  for (const ConfigLine& line : config_lines(text)) {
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

}  // namespace chainring::server
