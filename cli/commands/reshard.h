// `chainring reshard`: changes of the ring, asked for and watched.
#pragma once

#include <optional>
#include "cli/cluster/find_cluster.h"
#include "cli/cluster/ring_change.h"
#include "cli/console/command.h"

namespace chainring::cli {

struct ReshardCommand : ClusterOptions {
  enum class Verb { change, plan, pause, resume, cancel, status };
  Verb verb = Verb::status;
  // For `change`, and for a `plan` of a named change. When a node is added without a name, `chainring up` chooses it.
  std::optional<RingChange> change;
  bool json = false;
  bool watch = false;
  bool no_wait = false;
};

// Returns the exit status.
[[nodiscard]] int run_reshard(const ReshardCommand& command);

[[nodiscard]] CommandParser define_reshard(CommandBuilder app);

}  // namespace chainring::cli
