// `chainring users save` and `chainring users load` [no-aclfile].
#pragma once

#include <string>
#include "cli/cluster/find_cluster.h"
#include "cli/console/command.h"

namespace chainring::cli {

// `chainring users save` and `chainring users load`.
struct UsersCommand : ClusterOptions {
  bool loads = false;
  std::string file;
  bool yes = false;  // do not ask for confirmation
};

// Returns the exit status.
[[nodiscard]] int run_users(const UsersCommand& command);

[[nodiscard]] CommandParser define_users(CommandBuilder app);

}  // namespace chainring::cli
