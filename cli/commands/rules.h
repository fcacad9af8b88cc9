// `chainring rules` and `chainring lock pattern` list and change the placement rules and the lock patterns.
#pragma once

#include "cli/command_line.h"

namespace chainring::cli {

// Returns the exit status.
[[nodiscard]] int run_rules(const RulesCommand& command);

}  // namespace chainring::cli
