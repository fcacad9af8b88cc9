// `chainring export`: keeps what a router answers to SYNC as a file, which gets its name when it is whole and synced.
// The name "-" means standard output.
#pragma once

#include "cli/command_line.h"

namespace chainring::cli {

// Returns the exit status.
[[nodiscard]] int run_export(const ExportCommand& command);

}  // namespace chainring::cli
