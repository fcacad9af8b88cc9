// `chainring lock` and its subcommands.
#pragma once

#include "cli/console/command.h"

namespace chainring::cli {

[[nodiscard]] CommandParser define_lock(CommandBuilder app);

}  // namespace chainring::cli
