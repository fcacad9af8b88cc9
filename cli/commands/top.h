// `chainring top`.
#pragma once

#include "console/command.h"

namespace chainring::cli {

[[nodiscard]] console::CommandParser define_top(console::CommandBuilder app);

}  // namespace chainring::cli
