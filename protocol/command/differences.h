// What differs from Redis, as differences.txt and absent.txt say it.
//
// Thread-safety: pure functions over constant data.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "protocol/command/command.h"

namespace chainring::protocol {

// Something that stays different from Redis 7.4.
struct Difference {
  std::string command;  // as a row names it; several with spaces between them
  std::string text;     // what is different, and why
};
[[nodiscard]] std::span<const Difference> differences();
// Commands of Redis that are not here, and what there is instead. "json.*" stands for all names that begin with
// "json.".
[[nodiscard]] std::span<const Difference> absent_commands();
// The entry of absent_commands() for a name in lower case, such as "acl|load"; nullptr if there is none.
[[nodiscard]] const Difference* find_absent(std::string_view name);
// Whether earlier releases listed the name as absent. They accepted it in the rules of users, so it must stay valid.
[[nodiscard]] inline bool was_absent(std::string_view name) {
  return name.starts_with("hotkeys") || name == "psync" || name == "waitaof";
}
// The error for a request of which find_command() knows nothing, or only the container. To a command of Redis it says
// what there is instead.
[[nodiscard]] std::string unknown_command(std::span<const std::string_view> args);
// For the same requests: `error`, followed by the text of absent_commands() in parentheses if there is one.
[[nodiscard]] std::string explain_absent(std::string error, std::span<const std::string_view> args);

}  // namespace chainring::protocol
