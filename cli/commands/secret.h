// `chainring password` and `chainring secret`: change a secret at all processes while they serve.
#pragma once

#include <string>
#include "cli/cluster/find_cluster.h"
#include "cli/console/command.h"

namespace chainring::cli {

// `chainring password` and `chainring secret`.
struct SecretCommand : ClusterOptions {
  bool of_peers = false;          // the peers' secret, not the clients' password
  std::string whose = "default";  // the user whose password changes
  bool generate = false;          // draw the new value; otherwise it is read from standard input
  bool yes = false;               // do not ask for confirmation
};

[[nodiscard]] int run_secret(const SecretCommand& command);

[[nodiscard]] CommandParser define_password(CommandBuilder app);
[[nodiscard]] CommandParser define_secret(CommandBuilder app);

}  // namespace chainring::cli
