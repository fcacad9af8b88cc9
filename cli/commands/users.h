// `chainring users save` and `chainring users load` [no-aclfile].
#pragma once

#include "cli/command_line.h"

namespace chainring::cli {

// Returns the exit status.
[[nodiscard]] int run_users(const UsersCommand& command);

}  // namespace chainring::cli
