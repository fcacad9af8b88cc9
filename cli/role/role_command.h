// The command lines of `chainring node`, `router` and `coordinator`. Their options come from the table of settings.
// Thread-safety: none. Parsing reads the environment, and the configuration file that the arguments name.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/settings/settings.h"
#include "cli/config/setting_options.h"
#include "cli/console/command.h"

namespace chainring::cli {

struct RoleCommand {
  Settings settings;  // file, environment, then options; validated
  std::string config_file;
  std::set<Setting> from_environment;
  std::vector<std::string> warnings;         // for the log
  std::set<Setting> from_secret_files = {};  // a part of from_environment
  std::set<Setting> given = {};              // by an option, the file or the environment
};

[[nodiscard]] std::string_view role_name(Role role);

// Lets a command take --config and all settings of `role`. `finish` gets what was typed.
[[nodiscard]] CommandParser parser_of_settings(CommandBuilder app, Role role,
                                               std::function<Result<Invocation>(SettingOptions&)> finish);

// The invocations of these have a RoleCommand and no function, because only main() is linked with the roles.
[[nodiscard]] CommandParser define_node(CommandBuilder app);
[[nodiscard]] CommandParser define_router(CommandBuilder app);
[[nodiscard]] CommandParser define_coordinator(CommandBuilder app);

}  // namespace chainring::cli
