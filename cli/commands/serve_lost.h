// `chainring serve-empty` and `chainring serve-older`: the operator accepts that slots without a running node lose all
// their keys, or their latest writes [last-copy, serve-older].
#pragma once

#include <string>
#include <vector>

#include "client/find_cluster.h"
#include "console/command.h"

namespace chainring::cli {

struct ServeLostCommand : client::ClusterOptions {
  bool from_older_logs = false;   // the slots are loaded from logs that may not count, instead of restarting empty
  std::vector<std::string> gone;  // names of absent nodes that will never come back
  bool yes = false;               // do not ask for confirmation
};

[[nodiscard]] console::CommandParser define_serve_empty(console::CommandBuilder app);
[[nodiscard]] console::CommandParser define_serve_older(console::CommandBuilder app);

}  // namespace chainring::cli
