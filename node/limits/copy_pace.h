// Limits the time that a node spends on copying slots. A node that copied all the time would leave no CPU time to other
// processes on its host, and writes wait for a turn at each member of a chain. So a copy rests after each millisecond.
// It rests for longer when the node has other work during its rests [moves-yield].
//
// The duration of a turn is known at the beginning of the next one, which follows at once while there is something to
// copy. It includes the time that the process waited for a processor. So copying slows down when other processes are
// busy.
//
// **[moves-yield]** The busier its clients keep a node, the less it copies. The shares of its time stand below. A copy
// is urgent while slots get missing copies, or while all members of a chain are leaving.
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.h"

namespace chainring::node {

class CopyPace {
 public:
  // The share of the time that a copy gets.
  enum class Mode : uint8_t {
    steady,    // a third
    yielding,  // from a third in an idle node down to an eighth
    urgent,    // from four fifths in an idle node down to a third
  };
  void set_mode(Mode mode) { mode_ = mode; }
  // Call it at the beginning of a turn: whether this turn may copy.
  [[nodiscard]] bool may_copy(Micros now);
  // Call it in a turn that copied. `at_once`: the next turn follows at once, to go on.
  void copied(Micros now, bool at_once) { copied_at_ = at_once ? now : kNever; }
  // Call it in a turn that may not copy, with the duration of the turn before it.
  void note_other_work(Micros took);
  // When may_copy() will be true; now, when it is.
  [[nodiscard]] Micros next(Micros now) const { return std::max(now, rests_until_); }

 private:
  Mode mode_ = Mode::steady;
  bool rest_begins_ = false;   // in this turn, so the turn before it has copied
  Micros copied_at_ = kNever;  // when the last turn began, if it copied and this one follows at once
  Micros worked_ = 0;          // since the last rest
  Micros rests_until_ = 0;
  Micros rests_until_max_ = 0;
};

}  // namespace chainring::node
