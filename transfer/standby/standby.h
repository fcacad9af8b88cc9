// `chainring standby`: runs the follower of a standby, or lets it replace the standby's keys [standby-kept].
#pragma once

#include "console/command.h"

namespace chainring::transfer {

[[nodiscard]] console::CommandParser define_standby(console::CommandBuilder app);

}  // namespace chainring::transfer
