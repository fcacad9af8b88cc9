// The leader's verdicts on whether nodes and routers are ready [ready-with-copies, ready-router].
//
// Volatile: a new leader has all routers' reports again within a heartbeat. Pure: time is an argument. Thread-safety:
// none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <map>
#include <optional>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/world/transport.h"
#include "coordinator/health/lease.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

class ReadinessJudge {
 public:
  // What the leader knows about a node, apart from the ring and the leases.
  struct NodeFacts {
    bool joins = false;  // it has `join yes`
    bool is_about_to_join = false;
    bool lacks_room = false;  // some slots wait until it has free memory
  };

  ReadinessJudge(const RingState& ring, const LeaseBook& leases) : ring_(ring), leases_(leases) {}

  // It walks the ranges once after each change of the cluster map or of the target. Other calls do not grow with them.
  [[nodiscard]] protocol::Readiness judge_node(const Member& member, NodeFacts facts, Micros now);
  // Keeps the report for a lease, or until on_closed().
  [[nodiscard]] protocol::Readiness judge_router(ConnId link, const protocol::Subscribe& report, Micros now);
  void on_closed(ConnId link) { routers_.erase(link); }

 private:
  struct Share {
    uint16_t slots = 0;
    uint16_t missing = 0;
  };
  struct RouterReport {
    TableVersion version = 0;
    std::vector<MemberId> unlinked;  // ascending
    bool serves = false;
    Micros heard_at = 0;
  };

  [[nodiscard]] protocol::Readiness judge_outsider(NodeFacts facts);
  void count_slots();
  [[nodiscard]] bool is_fresh(const RouterReport& report, Micros now) const;
  [[nodiscard]] bool is_out_of_routers_reach(const Member& member, Micros now) const;
  [[nodiscard]] std::vector<MemberId> missed_by(const RouterReport& report, Micros now) const;

  const RingState& ring_;
  const LeaseBook& leases_;
  std::map<ConnId, RouterReport> routers_;
  std::unordered_map<MemberId, Share> shares_;
  uint16_t short_slots_ = 0;  // that have fewer running copies than the target gives them
  // The versions of the cluster map and of the target. The number of slots to move tells targets of one version apart.
  std::optional<std::tuple<TableVersion, uint64_t, uint32_t>> counted_for_;
};

}  // namespace chainring::coordinator
