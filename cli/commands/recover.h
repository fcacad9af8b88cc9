// `chainring recover`: the next generation of a cluster that has lost all its coordinators [next-generation].
#pragma once

#include <vector>
#include "base/settings/settings.h"
#include "cli/cluster/find_cluster.h"
#include "cli/console/command.h"

namespace chainring::cli {

struct RecoverCommand : LoginOptions {
  std::vector<Settings::NamedAddress> nodes;         // the living nodes, whose tables are read
  std::vector<Settings::NamedAddress> coordinators;  // new ones, with empty directories
  bool accept_loss = false;                          // go on although none of the nodes holds some of the slots
  bool yes = false;                                  // do not ask for confirmation
};

// Returns the exit status.
[[nodiscard]] int run_recover(const RecoverCommand& command);

[[nodiscard]] CommandParser define_recover(CommandBuilder app);

}  // namespace chainring::cli
