// `chainring lock` and its subcommands.
#pragma once

#include "console/command.h"

namespace chainring::cli {

[[nodiscard]] console::CommandParser define_lock(console::CommandBuilder app);

}  // namespace chainring::cli
