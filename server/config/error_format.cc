#include "server/config/error_format.h"

#include <optional>
#include <set>

#include "base/text.h"
#include "server/config/config_file.h"
#include "server/config/environment.h"
#include "server/config/machine.h"
#include "server/config/setting_arguments.h"

namespace chainring::server {
namespace {

std::optional<std::string> typed_option(const std::vector<std::string>& arguments, std::string_view name) {
  const std::string option = concat("--", name);
  for (size_t i = 1; i < arguments.size(); ++i) {
    if (arguments[i] == option && i + 1 < arguments.size()) return arguments[i + 1];
    if (arguments[i].starts_with(concat(option, '='))) return arguments[i].substr(option.size() + 1);
  }
  return std::nullopt;
}

}  // namespace

Settings settings_for_errors(const std::vector<std::string>& arguments) {
  const auto [role, typed, rest] = split_setting_arguments(arguments);
  Settings settings(role.value_or(kUpCommand));
  if (!role) return settings;
  std::set<Setting> given;
  if (const auto file = typed_option(rest, "config")) static_cast<void>(apply_config_file(*file, settings, given));
  for (const Setting id : {Setting::log_format, Setting::name}) {
    const SettingSpec& spec = setting_table()[static_cast<size_t>(id)];
    if (const auto value = read_variable(environment_name(spec))) static_cast<void>(settings.set(id, *value));
    for (const SettingArgument& option : typed) {
      if (option.name == spec.name && option.value) static_cast<void>(settings.set(id, *option.value));
    }
  }
  if (*role == kUpCommand || settings.text(Setting::name).empty()) {
    static_cast<void>(settings.set(Setting::name, *role == kUpCommand ? arguments.front() : default_process_name()));
  }
  return settings;
}

}  // namespace chainring::server
