// `chainring demote`: stops the writes of a cluster, and waits until its followers have them all.
#pragma once

#include "console/command.h"

namespace chainring::transfer {

[[nodiscard]] console::CommandParser define_demote(console::CommandBuilder app);

}  // namespace chainring::transfer
