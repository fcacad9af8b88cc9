// What differs from Redis, as differences.txt and absent.txt say it.
//
// Thread-safety: pure functions over constant data.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "protocol/command/command.h"

namespace chainring::protocol {

// Something that stays different from Redis 7.2.
struct Difference {
  std::string command;  // as a row names it; several with spaces between them
  std::string text;     // what is different, and why
};
[[nodiscard]] std::span<const Difference> differences();
// Commands of Redis 7.2 that are not here, and what there is instead. "acl" stands for all its subcommands.
[[nodiscard]] std::span<const Difference> absent_commands();
// The error for a request of which find_command() knows nothing, or only the container. To a command of Redis it says
// what there is instead.
[[nodiscard]] std::string unknown_command(std::span<const std::string_view> args);

}  // namespace chainring::protocol
