// The running `chainring host` on which `chainring recover` starts the next generation.
//
// **[survivor-recovers]** Without `--coordinators`, the command evaluates the statements itself, so nothing changes
// before the operator agrees. It then has `chainring host` set its coordinator's directory aside and start a group of
// one. It does without the absent nodes [serve-older], and empties at most as many slots as its plan has named.
//
// Thread-safety: none; one owner. The calls block.
#pragma once

#include <string>
#include <vector>

#include "base/settings/settings.h"
#include "client/recovery_report.h"
#include "client/redis_endpoint.h"
#include "console/interrupt.h"
#include "protocol/wire/table_messages.h"

namespace chainring::cli {

class Survivor {
 public:
  // Asks the host that runs in `directory`. An empty one stands for that of the installed service.
  [[nodiscard]] static Result<Survivor> reach(std::string directory);

  [[nodiscard]] const Settings::NamedAddress& own_node() const { return nodes_.front(); }

  // Both take the newest cluster map of the nodes that were asked. The first refuses if any other host of that map or
  // of the list accepts a connection, and the second if a majority of the map's coordinators still has its state.
  [[nodiscard]] Status check_alone(const protocol::TableMessage& map) const;
  [[nodiscard]] static Status check_no_majority(const protocol::TableMessage& map, const client::RedisEndpoint& login);

  // Sets this host's coordinator aside. Returns the address of its empty successor, which is starting.
  [[nodiscard]] Result<Settings::NamedAddress> start_new_group() const;
  // Waits until this host has saved the generation. Before that, it would follow the old hosts after a restart.
  [[nodiscard]] Status await_generation(uint64_t generation, console::Interrupts& interrupts) const;

 private:
  std::string directory_;
  std::vector<Settings::NamedAddress> nodes_;  // of all listed hosts; never empty
};

// Says which keys may be missing or stale after this recovery.
[[nodiscard]] std::string risks_of_survivors(const client::RecoveryReport& plan, const protocol::TableMessage& map);

}  // namespace chainring::cli
