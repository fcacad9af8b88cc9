// Finds the settings in the arguments of `up` and the roles. They follow the syntax of redis-server, which CLI11 cannot
// parse: a value may have several words, and a name may share one argument with its value, as in "--save 60 1".
//
// Thread-safety: pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/settings/settings.h"

namespace chainring::server {

// The characters that end the name of an option within one argument.
inline constexpr std::string_view kOptionNameEnds = "= ";

struct SettingArgument {
  std::string name;                       // without the dashes
  std::optional<std::string> value = {};  // nullopt: it is missing
  bool is_quoted = false;                 // the value is written as in a line of a redis.conf
};

struct SplitArguments {
  std::optional<Role> role;               // nullopt: the command takes no settings
  std::vector<SettingArgument> settings;  // in the order in which they were typed
  std::vector<std::string> rest;          // the command and its other arguments
};

// `arguments` does not include the program's name. A first argument such as redis.conf gets --config before it.
[[nodiscard]] SplitArguments split_setting_arguments(const std::vector<std::string>& arguments);

// The name in an argument such as "--port=1" if it is that of a setting, or else an empty text.
[[nodiscard]] std::string_view setting_of_argument(std::string_view argument);

}  // namespace chainring::server
