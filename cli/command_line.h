// The list of all commands.
//
// Thread-safety: safe. It reads the environment, and the configuration files that the arguments name.
#pragma once

#include <string>
#include <vector>

#include "console/program.h"

namespace chainring::cli {

// `arguments` does not include the program's name. An error says what is wrong and what would be right; the program
// then exits with kUsedWrongly.
[[nodiscard]] Result<console::Invocation> parse_command_line(const std::vector<std::string>& arguments);

// All commands and options that parse_command_line() takes.
[[nodiscard]] console::CommandDoc describe_commands();

}  // namespace chainring::cli
