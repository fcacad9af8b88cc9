// The load of each node and of the whole cluster, now and over the last ten minutes (docs/status.md).
//
// Volatile: a new leader has no history. It takes 12 KB for each node. Pure. Thread-safety: none; one owner.
#pragma once

#include <deque>

#include "coordinator/status/status.h"

namespace chainring::coordinator {

// REQUIRES: facts.loads has the member.
[[nodiscard]] Figures figures_of(MemberId member, const StatusFacts& facts);
// Of all members that are there. They have a limit of memory only when each has one.
[[nodiscard]] Figures cluster_figures(const RingState& ring, const StatusFacts& facts);

[[nodiscard]] HitCurveReport hit_curve(const RingState& ring, const StatusFacts& facts);

// Adds a warning for each overloaded process. It is not a problem, because a benchmark causes it too [overload-named].
void warn_of_overload(const RingState& ring, const StatusFacts& facts, Findings& found);

class LoadHistory {
 public:
  static constexpr Micros kEvery = 5 * kMicrosPerSecond;
  static constexpr Micros kKeptFor = 600 * kMicrosPerSecond;

  [[nodiscard]] bool is_due(Micros now) const { return now >= due_at_; }
  void sample(const RingState& ring, const StatusFacts& facts, Micros now);
  [[nodiscard]] std::string json(Micros now) const;

 private:
  // By the node's name, which outlasts a restart. The cluster's is empty.
  std::map<std::string, std::deque<std::pair<Micros, Figures>>> lines_;
  Micros due_at_ = 0;
};

}  // namespace chainring::coordinator
