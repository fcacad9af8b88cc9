// `chainring restart`: has all processes of a cluster save and exit, and waits until their service managers have
// started them again [restart-in-order]. The program may be older or newer than the cluster, so it sends only commands
// that clients can send.
#pragma once

#include "cli/command_line.h"

namespace chainring::cli {

// Returns the exit status.
[[nodiscard]] int run_restart(const RestartCommand& command);

}  // namespace chainring::cli
