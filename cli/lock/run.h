// `chainring lock run` runs a command while it holds a lock. The command and all its descendants are dead before
// another client can get that lock [run-kills-first].
// Thread-safety: none; the call blocks, and changes the signal mask and the environment of the process.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/find_cluster.h"

namespace chainring::cli {

struct LockRunCommand : client::ClusterOptions {
  std::string name;
  int db = 0;
  bool wait = false;
  std::optional<Millis> timeout;  // limits the wait
  bool quiet = false;
  Millis ttl = 10 * kMillisPerSecond;
  Millis at_least = 0;               // the lock stays held for this long after the grant
  std::vector<std::string> command;  // the program and its arguments; not empty
};

// Exit statuses. The numbers are those of EX_UNAVAILABLE, EX_TEMPFAIL and EX_PROTOCOL.
inline constexpr int kNoCluster = 69, kLockTaken = 75, kLockLost = 76;

// Returns the exit status: that of the command, one of the above, or kFailed when the cluster refuses the request.
// If Ctrl-C has ended the command, this process releases the lock and dies from SIGINT.
[[nodiscard]] int run_under_lock(const LockRunCommand& command);

}  // namespace chainring::cli
