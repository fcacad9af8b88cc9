// The options with which a command finds a cluster and logs in.
// Thread-safety: none; one owner.
#pragma once

#include "cli/cluster/find_cluster.h"
#include "cli/console/builders.h"

namespace chainring::cli {

// The options of every command that connects. They have the names that redis-cli has for them.
void add_login_options(CommandBuilder to, LoginOptions& options);

// The options of every command that asks a running cluster.
void add_cluster_options(CommandBuilder to, ClusterOptions& options);

}  // namespace chainring::cli
