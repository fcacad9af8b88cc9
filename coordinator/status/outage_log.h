// Logs the beginning and the end of each outage of a leader, a coordinator or its clock, once [cluster-identity].
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <map>

#include "base/outage.h"
#include "coordinator/group/raft_group.h"

namespace chainring::coordinator {

class OutageLog {
 public:
  OutageLog(const Environment& env, const RingState& ring, RaftGroup& group) : env_(env), ring_(ring), group_(group) {}

  void begin() { coordinator_outages_ = clock_outages_ = {}; }  // of a leadership
  void tick();

 private:
  void log_missing_leader();
  void log_missing_coordinators();
  void log_odd_clocks();
  [[nodiscard]] std::string missing_text(const ListedCoordinator& listed) const;

  const Environment& env_;
  const RingState& ring_;
  RaftGroup& group_;
  Outage leader_outage_{kMicrosPerSecond, 5 * kMicrosPerSecond};
  std::map<uint64_t, Outage> coordinator_outages_;  // of the others, by disk id, while this coordinator leads
  std::map<uint64_t, Outage> clock_outages_;        // the same of all coordinators' clocks
};

}  // namespace chainring::coordinator
