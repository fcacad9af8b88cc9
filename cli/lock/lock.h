// `chainring lock` and its subcommands.
#pragma once

#include <string>

#include "client/find_cluster.h"
#include "console/command.h"

namespace chainring::cli {

// `chainring lock list`, `info` and `break`.
struct LockCommand : client::ClusterOptions {
  enum class Verb { list, info, break_lock };
  Verb verb = Verb::list;
  std::string name = "*";  // for list: a glob pattern
  int db = 0;
};

[[nodiscard]] console::CommandParser define_lock(console::CommandBuilder app);

}  // namespace chainring::cli
