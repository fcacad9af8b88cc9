// Tells the operator of `chainring up` that slots have lost their keys, and where the backups are [loss-is-reported].
// It also names the moment to which slots have gone back [crash-kept].
//
// Thread-safety: none. What the constructor takes by reference is not owned and outlives it.
#pragma once

#include <string>

#include "client/status_report.h"
#include "supervisor/up/local_cluster.h"

namespace chainring::supervisor {

class LossNotice {
 public:
  // `directory` is that of the cluster.
  LossNotice(const LocalCluster& cluster, const Settings& settings, std::string directory)
      : cluster_(cluster), settings_(settings), directory_(std::move(directory)) {}

  // Reports a loss that happened during this start. `report` is from when the cluster was ready.
  void check_start(const client::StatusReport& report);
  // Reports a loss while the cluster serves; call it regularly. It asks the coordinators only after a node has exited,
  // until all slots are served again, and every few seconds if nodes have workers. That blocks for a bounded time.
  void check_running(Micros now);

 private:
  // `all_slots`: no other keys are left, so an import overwrites nothing.
  void name_backups(bool all_slots) const;
  void warn_of_single_copies(const client::StatusReport& report) const;
  void tell(const client::StatusReport::Loss& loss) const;

  const LocalCluster& cluster_;
  const Settings& settings_;
  const std::string directory_;
  const UpOutput output_{settings_};
  int64_t known_version_ = 0;  // of the last loss that needs no report any more
  int64_t known_start_ = 0;    // the same of the last start from append-only logs
  uint64_t node_exits_ = 0;    // that were seen
  Micros lapsed_by_ = 0;       // when the coordinators know of the last of them
  Micros ask_at_ = kNever;
};

}  // namespace chainring::supervisor
