// `chainring status`.
#pragma once

#include "client/find_cluster.h"
#include "console/command.h"

namespace chainring::cli {

struct StatusCommand : client::ClusterOptions {
  bool json = false;
  bool watch = false;
};

[[nodiscard]] console::CommandParser define_status(console::CommandBuilder app);

}  // namespace chainring::cli
