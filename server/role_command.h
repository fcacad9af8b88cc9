// The command lines of `chainring node`, `router` and `coordinator`. Their options come from the table of settings.
// Thread-safety: none. Parsing reads the environment, and the configuration file that the arguments name.
#pragma once

#include <functional>
#include <string_view>

#include "base/settings/settings.h"
#include "console/command.h"
#include "server/config/setting_options.h"

namespace chainring::server {

[[nodiscard]] std::string_view role_name(Role role);

// Lets a command take --config and all settings of `role`. `finish` gets their values.
// With `is_host`, it takes --hosts and the settings of `chainring host` instead.
[[nodiscard]] console::CommandParser parser_of_settings(console::CommandBuilder app, Role role,
                                                        std::function<Result<console::Invocation>(RoleCommand)> finish,
                                                        bool is_host = false);

// The invocations of these have a RoleCommand and no function, because only main() is linked with the roles.
[[nodiscard]] console::CommandParser define_node(console::CommandBuilder app);
[[nodiscard]] console::CommandParser define_router(console::CommandBuilder app);
[[nodiscard]] console::CommandParser define_coordinator(console::CommandBuilder app);

}  // namespace chainring::server
