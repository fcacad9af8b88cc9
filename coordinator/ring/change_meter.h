// Measures a change of the ring: how long it has been under way and how much was copied for it. The totals of the last
// change are kept, because a short one is over before an operator asks for its progress.
//
// Volatile: a leader counts what it has seen itself, and reports nothing of a change that began before it led. Pure:
// time is an argument. Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/time.h"
#include "coordinator/ring/mover.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

// What the cluster maps alone tell of a change. Followers measure that too.
class ChangeTimer {
 public:
  // The totals of a change that operators asked for.
  struct Totals {
    std::string change;             // "add n4, weight n1 200"
    uint32_t slots = 0;             // changes of chains; a slot counts each time
    std::optional<uint64_t> bytes;  // copied; nullopt when a part of it is not known
    Micros took = 0;
  };

  // What one cluster map has brought. A change may end and the next one begin with the same map.
  struct Step {
    std::optional<Totals> ended;  // without its bytes
    bool begins = false;
  };

  // REQUIRES: it is called for every new cluster map.
  void follow(const RingState& ring, Micros now);
  [[nodiscard]] const Step& last_step() const { return step_; }

  // How long the change that operators asked for has been under way, as far as this coordinator has seen it; 0: none
  // is.
  [[nodiscard]] Micros running(Micros now) const { return change_.empty() ? 0 : now - since_; }
  // The same without the pauses that operators made. A repair counts from its target: before, it waited for a node.
  [[nodiscard]] Micros moving(Micros now) const {
    return change_.empty() && !moving_ ? 0 : paused_at_.value_or(now) - since_ - paused_;
  }

 private:
  std::string change_;   // the change under way; empty: none, though chains may be getting missing copies back
  bool moving_ = false;  // some slots are not at their target
  uint64_t target_ = 0;  // RingState::placement_revision() of the target that slots are moving to
  uint32_t slots_left_ = 0;
  uint32_t slots_done_ = 0;
  Micros since_ = 0;
  Micros paused_ = 0;                // since it began, in pauses that have ended
  std::optional<Micros> paused_at_;  // set while it is paused
  Step step_;
};

// Adds what only the leader knows, for one term.
class ChangeMeter {
 public:
  using Totals = ChangeTimer::Totals;

  // REQUIRES: it is called for every new cluster map of the term.
  void follow(const ChangeTimer::Step& step, const Mover::Copied& all);

  // The part of `all` that was copied since the change began.
  [[nodiscard]] Mover::Copied copied(const Mover::Copied& all) const;
  // The last change that ended; nullopt when this leader has not seen one from its beginning to its end.
  [[nodiscard]] const std::optional<Totals>& last() const { return last_; }

 private:
  bool seen_whole_ = false;  // the change began in this term
  Mover::Copied before_;     // what had been copied when it began
  std::optional<Totals> last_;
};

}  // namespace chainring::coordinator
