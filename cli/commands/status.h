// `chainring status`.
#pragma once

#include "cli/cluster/find_cluster.h"
#include "cli/console/command.h"

namespace chainring::cli {

struct StatusCommand : ClusterOptions {
  bool json = false;
  bool watch = false;
};

// Returns the exit status.
[[nodiscard]] int run_status(const StatusCommand& command);

[[nodiscard]] CommandParser define_status(CommandBuilder app);

}  // namespace chainring::cli
