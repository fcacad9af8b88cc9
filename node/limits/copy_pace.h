// Limits the time that a node spends on copying slots to learners to a third. A node that copied all the time would
// leave no processor time to other processes on its host, and writes wait for a turn at each member of a chain.
//
// The duration of a turn is known at the beginning of the next one, which follows at once while there is something to
// copy. It includes the time that the process waited for a processor. So copying slows down when other processes are
// busy.
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <algorithm>

#include "base/time.h"

namespace chainring::node {

class CopyPace {
 public:
  // Call it at the beginning of a turn: whether this turn may copy.
  [[nodiscard]] bool may_copy(Micros now) {
    if (now < rests_until_) return false;
    if (copied_at_ != kNever) worked_ += std::min(now - copied_at_, kTurnMax);
    copied_at_ = kNever;
    if (worked_ < kStretch) return true;
    rests_until_ = now + kRestsPerWork * worked_;
    worked_ = 0;
    return false;
  }
  // Call it in a turn that copied. `at_once`: the next turn follows at once, to go on.
  void copied(Micros now, bool at_once) { copied_at_ = at_once ? now : kNever; }
  // When may_copy() will be true; now, when it is.
  [[nodiscard]] Micros next(Micros now) const { return std::max(now, rests_until_); }

 private:
  static constexpr Micros kStretch = kMicrosPerMilli;
  static constexpr Micros kRestsPerWork = 2;
  static constexpr Micros kTurnMax = 2 * kMicrosPerMilli;  // a longer turn had other work

  Micros copied_at_ = kNever;  // when the last turn began, if it copied and this one follows at once
  Micros worked_ = 0;          // since the last rest
  Micros rests_until_ = 0;
};

}  // namespace chainring::node
