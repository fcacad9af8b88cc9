// `chainring users save` and `chainring users load` [no-aclfile].
#pragma once

#include <string>
#include "client/find_cluster.h"
#include "console/command.h"

namespace chainring::cli {

// `chainring users save` and `chainring users load`.
struct UsersCommand : client::ClusterOptions {
  bool loads = false;
  std::string file;
  bool yes = false;  // do not ask for confirmation
};

// Returns the exit status.
[[nodiscard]] int run_users(const UsersCommand& command);

[[nodiscard]] console::CommandParser define_users(console::CommandBuilder app);

}  // namespace chainring::cli
