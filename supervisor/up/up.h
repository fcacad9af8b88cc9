// `chainring up`: a whole cluster on this machine, as children of this process.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/settings/settings.h"
#include "console/command.h"

namespace chainring::supervisor {

struct UpCommand {
  Settings settings;        // of kUpCommand
  std::set<Setting> given;  // by an option, the file or the environment; `up` passes these on to its children
  // The numbers of processes. Without them cluster.toml decides, or a new cluster has 3, 3 and 1.
  std::optional<int> nodes;
  std::optional<int> coordinators;
  std::optional<int> routers;
  bool no_restart = false;            // leave children ended that have ended by themselves
  std::vector<std::string> warnings;  // for standard error
};

[[nodiscard]] console::CommandParser define_up(console::CommandBuilder app);

}  // namespace chainring::supervisor
