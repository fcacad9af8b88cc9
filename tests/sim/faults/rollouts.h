// Directs a simulated cluster as an orchestrator does (docs/design/probes.md). It restarts one node after the other,
// while copying is slow and coordinators fail. A process that has not exited when its grace period ends is killed.
//
// A careful rollout goes on when all nodes are ready, and a restarted node must have its copies by then
// [ready-with-copies]. A hasty one goes on as soon as the node is healthy, so it stops nodes that have the last copies
// of slots [stop-in-time]. Some rollouts end with all nodes and coordinators being stopped at once. None of that may
// lose an acknowledged write.
//
// Thread-safety: none. The cluster is not owned and outlives it.
#pragma once

#include <set>

#include "tests/sim/cluster.h"

namespace chainring::sim {

class Rollouts {
 public:
  // Changes a drawn shape into one for Scenario::rolling.
  static void adapt(Shape& shape);

  // REQUIRES: the cluster serves all slots.
  explicit Rollouts(Cluster& cluster);
  ~Rollouts();
  Rollouts(const Rollouts&) = delete;
  Rollouts& operator=(const Rollouts&) = delete;

  // Goes through one rollout, and ends the faults. A violation is the cluster's.
  void run();

 private:
  void restart(const std::vector<HostId>& hosts);
  void wait(Micros most, std::string_view violation, const std::function<bool()>& done);
  void cause_fault();
  void note_complete_members(HostId coordinator);
  void check_readiness(HostId node);
  [[nodiscard]] bool is_ready(HostId host) const;
  [[nodiscard]] bool is_healthy(HostId host) const;

  Cluster& cluster_;
  World& world_;
  Hosts& hosts_;
  const std::function<void(HostId)> after_turn_;  // the cluster's own
  const bool has_faults_;
  bool is_careful_ = true;  // each restart waits until all nodes are ready
  Micros fault_at_ = 0;
  std::set<HostId> restarted_;
  std::set<MemberId> complete_;                  // members that have had all slots of a current target
  std::pair<TableVersion, uint64_t> noted_for_;  // the versions of the chains and of the target
};

}  // namespace chainring::sim
