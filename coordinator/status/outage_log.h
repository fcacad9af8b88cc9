// Logs the beginning and the end of each outage of a leader, a coordinator or its clock, once [cluster-identity].
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <map>

#include "base/outage.h"
#include "coordinator/group/raft_group.h"

namespace chainring::coordinator {

// The outages of the leader, which every voter logs.
class LeaderOutageLog {
 public:
  LeaderOutageLog(const Environment& env, RaftGroup& group) : env_(env), group_(group) {}

  void tick();

 private:
  const Environment& env_;
  RaftGroup& group_;
  Outage leader_outage_{kMicrosPerSecond, 5 * kMicrosPerSecond};
};

// The outages that the leader logs during one term.
class OutageLog {
 public:
  OutageLog(const Environment& env, const RingState& ring, RaftGroup& group) : env_(env), ring_(ring), group_(group) {}

  void tick();

 private:
  void log_missing_coordinators();
  void log_odd_clocks();

  const Environment& env_;
  const RingState& ring_;
  RaftGroup& group_;
  std::map<uint64_t, Outage> coordinator_outages_;  // of the others, by disk id
  std::map<uint64_t, Outage> clock_outages_;        // the same of all coordinators' clocks
};

}  // namespace chainring::coordinator
