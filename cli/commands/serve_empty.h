// `chainring serve-empty`: the operator declares the data of some slots lost for good [last-copy].
#pragma once

#include "cli/command_line.h"

namespace chainring::cli {

// Returns the exit status.
[[nodiscard]] int run_serve_empty(const ServeEmptyCommand& command);

}  // namespace chainring::cli
