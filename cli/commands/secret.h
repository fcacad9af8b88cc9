// `chainring password` and `chainring secret`: change a secret at all processes while they serve.
#pragma once

#include <string>

#include "client/find_cluster.h"
#include "console/command.h"

namespace chainring::cli {

struct SecretCommand : client::ClusterOptions {
  bool of_peers = false;          // the peers' secret, not the clients' password
  std::string whose = "default";  // the user whose password changes
  bool generate = false;          // draw the new value; otherwise it is read from standard input
  bool yes = false;               // do not ask for confirmation
};

[[nodiscard]] console::CommandParser define_password(console::CommandBuilder app);
[[nodiscard]] console::CommandParser define_secret(console::CommandBuilder app);

}  // namespace chainring::cli
