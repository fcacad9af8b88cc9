// `chainring serve-empty` and `chainring serve-older`: the operator accepts that slots without a running node lose all
// their keys, or their latest writes [last-copy, serve-older].
#pragma once

#include "cli/command_line.h"

namespace chainring::cli {

// Returns the exit status.
[[nodiscard]] int run_serve_lost(const ServeLostCommand& command);

}  // namespace chainring::cli
