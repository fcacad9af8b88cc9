// The options with which a command finds a cluster and logs in.
// Thread-safety: none; one owner.
#pragma once

#include "client/find_cluster.h"
#include "console/builders.h"

namespace chainring::client {

// The options of every command that connects. They have the names that redis-cli has for them.
void add_login_options(console::CommandBuilder to, LoginOptions& options);

// The options of every command that asks a running cluster.
void add_cluster_options(console::CommandBuilder to, ClusterOptions& options);

}  // namespace chainring::client
