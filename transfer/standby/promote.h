// `chainring promote`: lets a standby or a demoted cluster take writes (docs/design/following.md).
#pragma once

#include "console/command.h"

namespace chainring::transfer {

[[nodiscard]] console::CommandParser define_promote(console::CommandBuilder app);

}  // namespace chainring::transfer
