// Reads settings from the environment: CHAINRING_LEASE_MS for lease-ms. A secret may also be in the file that a
// variable such as CHAINRING_REQUIREPASS_FILE names.
//
// Thread-safety: safe, unless another thread changes the environment.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/settings/settings.h"

namespace chainring::server {

// The port that the operator's commands connect to. It does not give the setting `port`.
inline constexpr char kCommandPortVariable[] = "CHAINRING_PORT";

// Returns nullopt if the variable is not set. It also returns nullopt for a variable such as
// CHAINRING_HTTP_PORT=tcp://10.0.0.1:80, which Kubernetes gives to every pod beside a Service named chainring-http.
[[nodiscard]] std::optional<std::string> read_variable(const std::string& name);

// "CHAINRING_REQUIREPASS_FILE". REQUIRES: the setting is a secret.
[[nodiscard]] std::string secret_file_variable(const SettingSpec& spec);

// The names of Redis that have a variable, beside the names in setting_table().
[[nodiscard]] std::vector<std::string_view> redis_names_with_variables();

// Whether a variable of this name gives a setting to some role, directly or by a file.
[[nodiscard]] bool is_setting_variable(std::string_view name);

// Where the environment has a setting.
struct SettingVariable {
  std::string name;
  std::string value;
  bool names_file = false;  // `value` is the path of a file that has the secret
};

// Returns nullopt if no variable gives the setting. An empty variable gives only a setting that is text. It is an error
// if both variables of a secret are set and not empty. Reads no file.
[[nodiscard]] Result<std::optional<SettingVariable>> find_setting_variable(const SettingSpec& spec);

// The value itself, or the contents of the file without the final line break. The error names the variable.
[[nodiscard]] Result<std::string> setting_value(const SettingVariable& variable);

// Both steps at once. The result is empty if no variable gives the setting.
[[nodiscard]] Result<std::string> setting_in_environment(Setting id);

}  // namespace chainring::server
