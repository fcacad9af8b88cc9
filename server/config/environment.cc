#include "server/config/environment.h"

#include <algorithm>
#include <cstdlib>

#include "base/settings/redis_settings.h"
#include "base/text.h"
#include "io/showable_path.h"
#include "io/whole_file.h"

namespace chainring::server {
namespace {

constexpr size_t kSecretFileBytesMax = 8192;  // more than any secret, so that Settings::set() names the real limit

bool is_service_link(std::string_view name, std::string_view value) {
  return name.ends_with("_PORT") &&
         (value.starts_with("tcp://") || value.starts_with("udp://") || value.starts_with("sctp://"));
}

Result<std::string> read_secret_file(const std::string& path) {
  Result<std::string> secret = io::read_file(path, kSecretFileBytesMax);
  if (!secret) return secret;
  if (secret->size() > kSecretFileBytesMax) return {ErrorCode::invalid_argument, path + " is too long for a secret"};
  if (secret->ends_with('\n')) secret->resize(secret->size() - (secret->ends_with("\r\n") ? 2 : 1));
  return secret;
}

}  // namespace

std::optional<std::string> read_variable(const std::string& name) {
  const char* const value = std::getenv(name.c_str());
  if (value == nullptr || is_service_link(name, value)) return std::nullopt;
  return value;
}

std::string secret_file_variable(const SettingSpec& spec) { return concat(environment_name(spec), "_FILE"); }

std::vector<std::string_view> redis_names_with_variables() {
  std::vector<std::string_view> names;
  for (const SettingAlias& alias : setting_aliases()) names.push_back(alias.name);
  for (const RedisSetting& row : redis_setting_table()) {
    for (const std::string_view name : row.names()) {
      // CHAINRING_USER names the user that commands log in as.
      if (name != "user" && find_setting(name) == nullptr) names.push_back(name);
    }
  }
  return names;
}

bool is_setting_variable(std::string_view name) {
  if (!name.starts_with("CHAINRING_")) return false;
  const auto is_named = [&](std::string_view setting) { return name == environment_name(setting); };
  if (std::ranges::any_of(redis_names_with_variables(), is_named)) return true;
  return name != kCommandPortVariable && std::ranges::any_of(setting_table(), [&](const SettingSpec& spec) {
           return name == environment_name(spec) ||
                  (spec.type == SettingType::secret && name == secret_file_variable(spec));
         });
}

Result<std::optional<SettingVariable>> find_setting_variable(const SettingSpec& spec) {
  using Found = std::optional<SettingVariable>;
  const std::string name = environment_name(spec);
  if (name == kCommandPortVariable) return Found();
  const std::optional<std::string> value = read_variable(name);
  const bool is_secret = spec.type == SettingType::secret;
  const std::string file = is_secret ? read_variable(secret_file_variable(spec)).value_or("") : "";
  if (!file.empty()) {
    if (!value || value->empty()) return Found({secret_file_variable(spec), file, true});
    return Status(ErrorCode::invalid_argument,
                  concat(name, " and ", secret_file_variable(spec), " are both set; unset one of them"));
  }
  if (!value || (value->empty() && !is_secret && spec.type != SettingType::text)) return Found();
  return Found({name, *value});
}

Result<std::string> setting_value(const SettingVariable& variable) {
  if (!variable.names_file) return variable.value;
  if (Status checked = io::check_showable_path(variable.name, variable.value); !checked.ok()) return checked;
  Result<std::string> secret = read_secret_file(variable.value);
  if (!secret) return Status(ErrorCode::invalid_argument, concat(variable.name, ": ", secret.status().message()));
  return secret;
}

Result<std::string> setting_in_environment(Setting id) {
  const auto found = find_setting_variable(setting_table()[static_cast<size_t>(id)]);
  if (!found) return found.status();
  const std::optional<SettingVariable>& variable = *found;
  return variable ? setting_value(*variable) : std::string();
}

}  // namespace chainring::server
