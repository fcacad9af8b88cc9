// `chainring host`: this machine's part of a cluster, as children of this process.
#pragma once

#include "console/command.h"
#include "server/config/setting_options.h"

namespace chainring::supervisor {

struct HostCommand : server::RoleCommand {};

[[nodiscard]] console::CommandParser define_host(console::CommandBuilder app);

}  // namespace chainring::supervisor
