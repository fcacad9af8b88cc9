// Measures in time how far one log is behind another one that keeps growing [laggards-named]. A number of entries would
// not do, because a log that stands still in a quiet group lacks only a few.
//
// **[laggards-named]** The leader measures how long ago each other coordinator last had the entries that it should
// have, and was in no doubt. If that is more than two leases, or if its disk went back, the status has the problem
// `coordinator_behind`, whatever the cause. `chainring wait` and rolling restarts wait for that problem to end. A
// follower measures the same for its own readiness.
//
// Thread-safety: a plain value.
#pragma once

#include <algorithm>

#include "base/time.h"
#include "raft/types.h"

namespace chainring::raft {

class Pace {
 public:
  explicit Pace(Micros now = 0) : awaited_since_(now), level_at_(now) {}

  // The log has the entries up to `reached`, and should have those up to `goal` now.
  void note(Index reached, Index goal, Micros now) {
    if (reached < awaited_ && reached < goal) return;
    level_at_ = reached >= goal ? now : awaited_since_;
    awaited_ = goal;
    awaited_since_ = now;
  }
  // The observer itself has stood still for so long.
  void excuse(Micros stall) {
    awaited_since_ += stall;
    level_at_ += stall;
  }
  // The log is known to have all that it should have had so long ago.
  [[nodiscard]] Micros lag(Micros now) const { return std::max<Micros>(0, now - level_at_); }

 private:
  Index awaited_ = 0;
  Micros awaited_since_;
  Micros level_at_;
};

}  // namespace chainring::raft
