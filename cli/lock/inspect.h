// `chainring lock list`, `info` and `break`. Thread-safety: none; the call blocks.
#pragma once

#include "cli/command_line.h"

namespace chainring::cli {

// Returns the exit status.
[[nodiscard]] int run_lock(const LockCommand& command);

}  // namespace chainring::cli
