// The leader's part in a rolling upgrade: RING RESTART has one process exit, and RING UPGRADE FINISH raises the cluster
// version (docs/design/upgrades.md).
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "coordinator/requests/ring_requests.h"

namespace chainring::coordinator {

class UpgradeRequests {
 public:
  UpgradeRequests(const Environment& env, const State& state, RaftGroup& group, Peers& peers, RingRequests& requests,
                  Replies& replies, PromisedRestarts& restarts)
      : env_(env),
        state_(state),
        group_(group),
        peers_(peers),
        requests_(requests),
        replies_(replies),
        restarts_(restarts) {}

  // REQUIRES: group.ready(), for these three.
  void tick();
  void finish(const LeaderRequest& request);
  void restart(const LeaderRequest& request, const StatusSummary& status);

 private:
  [[nodiscard]] bool order_restart(std::string_view incarnation);

  const Environment& env_;
  const State& state_;
  RaftGroup& group_;
  Peers& peers_;
  RingRequests& requests_;
  Replies& replies_;
  PromisedRestarts& restarts_;
  const Micros leads_since_ = env_.now.mono;
  raft::Index proposed_ = 0;  // by tick()
};

}  // namespace chainring::coordinator
