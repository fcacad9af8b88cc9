// `chainring restart`: has the processes of a cluster exit, and waits until their service managers have started them
// again. They exit all at once [restart-in-order], or one after the other [one-at-a-time]. The program may be older or
// newer than the cluster, so it sends only commands that clients can send.
//
// Under `chainring host`, the receiver of an order tells its parent, which stops all its processes and exits. A
// coordinator keeps running until the parent stops it, because the node may need it. In a rolling restart, only the
// command has the list of steps, so an interrupted run restarts only the process that has got the order.
#pragma once

#include "client/find_cluster.h"
#include "console/command.h"

namespace chainring::cli {

struct RestartCommand : client::ClusterOptions {
  int64_t timeout_seconds = 60;  // for the processes to come back
  bool rolling = false;
  bool yes = false;  // do not ask for confirmation
};

// Returns the exit status.
[[nodiscard]] int run_restart(const RestartCommand& command);

[[nodiscard]] console::CommandParser define_restart(console::CommandBuilder app);

}  // namespace chainring::cli
