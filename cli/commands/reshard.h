// `chainring reshard`: changes of the ring, asked for and watched.
#pragma once

#include <optional>

#include "client/find_cluster.h"
#include "client/ring_change.h"
#include "console/command.h"

namespace chainring::cli {

struct ReshardCommand : client::ClusterOptions {
  enum class Verb { change, plan, pause, resume, cancel, status, none };
  Verb verb = Verb::none;
  std::optional<std::string> sharding;  // the value of --sharding
  // For `change`, and for a `plan` of a named change. When a node is added without a name, `chainring up` chooses it.
  std::optional<client::RingChange> change;
  bool json = false;
  bool watch = false;
  bool no_wait = false;
};

[[nodiscard]] console::CommandParser define_reshard(console::CommandBuilder app);

}  // namespace chainring::cli
