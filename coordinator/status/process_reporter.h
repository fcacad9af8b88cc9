// What every coordinator says of itself and of the replicated state, whether it leads or not: INFO and the metrics.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <algorithm>

#include "coordinator/status/reporter.h"

namespace chainring::coordinator {

class ProcessReporter {
 public:
  ProcessReporter(const Environment& env, const State& state, RaftGroup& group, const Peers& peers,
                  const RingMemory& memory)
      : env_(env), state_(state), group_(group), peers_(peers), memory_(memory) {}

  void end_turn() { memory_peak_ = std::max(memory_peak_, state_.snapshot_bytes()); }
  void info(std::string_view section, session::InfoWriter& out) const;
  // `leader` adds the leases, the routers and what is copied. It is nullptr unless RaftGroup::ready().
  void metrics(Now now, const Reporter* leader, MetricsWriter& out) const;

 private:
  const Environment& env_;
  const State& state_;
  RaftGroup& group_;
  const Peers& peers_;
  const RingMemory& memory_;
  const RingState& ring_ = state_.ring();
  uint64_t memory_peak_ = 0;  // the greatest size of the state so far, in bytes
};

}  // namespace chainring::coordinator
