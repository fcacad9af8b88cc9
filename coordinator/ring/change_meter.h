// Measures a change of the ring or a repair: how long it has been under way, how much was copied for it, and how long
// the rest will take. The totals of the last change are kept, because a short one is over before an operator asks for
// its progress.
//
// **[time-left-by-bytes]** The leader weighs each missing copy with the size of its slot. A copy stops counting when
// its learner has completed it, and the copy of a large slot counts by the part that the learner lacks. The time left
// is this work, divided by the pace of the last kWindow. The time before the first advance does not count. A move often
// begins with a trickle, so there is no estimate until it has advanced for kWindow, or by about 5 %.
//
// **[progress-never-falls]** The leader replicates the progress at most twice a second, and the status shows what is
// replicated. When a new target or a failure adds work, the percentage stays, and rises more slowly afterwards. Only a
// new change or a rollback starts from zero. If a change has to spread the keys first, that counts as its first half,
// by the number of keys.
//
// Volatile: a leader continues from the replicated progress [progress-never-falls], but has no totals of a change that
// began before it led. Pure: time is an argument. Thread-safety: none; one owner.
#pragma once

#include <bitset>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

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
    bool rolls_back = false;  // the change has just been cancelled
  };

  // REQUIRES: it is called for every new cluster map.
  void follow(const RingState& ring, Micros now);
  [[nodiscard]] const Step& last_step() const { return step_; }

  // How long slots have been moving, as far as this coordinator has seen it; 0: none do. A repair counts from its
  // target: before, it waited for a node.
  [[nodiscard]] Micros running(Micros now) const { return change_.empty() && !moving_ ? 0 : now - since_; }

 private:
  std::string change_;   // the change under way; empty: none, though chains may be getting missing copies back
  bool moving_ = false;  // some slots are not at their target
  uint64_t target_ = 0;  // RingState::placement_revision() of the target that slots are moving to
  uint32_t slots_left_ = 0;
  uint32_t slots_done_ = 0;
  Micros since_ = 0;
  bool is_rollback_ = false;
  Step step_;
};

// Adds what only the leader knows, for one term.
class ChangeMeter {
 public:
  using Totals = ChangeTimer::Totals;
  static constexpr Micros kSampleEvery = 250 * kMicrosPerMilli;
  static constexpr Micros kWindow = 10 * kMicrosPerSecond;

  // The averages of the last kWindow in which slots could move.
  struct Pace {
    double bytes_per_second = 0;  // on the network
    double slots_per_second = 0;  // a slot counts for each new copy
    std::optional<Micros> left;   // nullopt: too little has advanced for an estimate
  };

  // REQUIRES: it is called for every new cluster map of the term.
  void follow(const ChangeTimer::Step& step, const Mover::Copied& all);
  void on_learned(const protocol::Learned& statement);
  // The change waits for `keys` to be spread over the slots, of which `moved` have arrived [growth-spreads].
  void on_keys_spread(uint64_t moved, uint64_t keys);
  [[nodiscard]] bool is_due(Micros now) const { return now >= sample_at_; }
  // Weighs the work that is left [time-left-by-bytes]. While slots move, it looks at each slot. `waits` says that none
  // can move at present.
  void sample(const RingState& ring, const MemoryByMember& memory, const Mover::Copied& all, bool waits, Micros now);

  [[nodiscard]] const MoveProgress& progress() const { return progress_; }  // as of the last sample
  [[nodiscard]] std::optional<Pace> pace() const;                           // nullopt: it is too early to tell
  // The part of `all` that was copied since the change began.
  [[nodiscard]] Mover::Copied copied(const Mover::Copied& all) const;
  // The last change that ended; nullopt when this leader has not seen one from its beginning to its end.
  [[nodiscard]] const std::optional<Totals>& last() const { return last_; }

 private:
  struct Backlog {
    std::vector<double> copies;  // that each slot lacks; a partial copy counts in part
    double steps = 0;            // members that have yet to join chains, and chains that change otherwise
    double work = 0;             // both, in bytes
    double blocked = 0;          // the part of `work` that waits for absent members
    uint64_t target = 0;         // RingState::target_revision()
  };
  struct Sample {
    Micros at;
    double work, steps;  // done since the previous sample
    uint64_t bytes;      // copied so far
  };

  void start_from_zero(const Mover::Copied& all);
  [[nodiscard]] Backlog backlog_of(const RingState& ring, const MemoryByMember& memory,
                                   const std::vector<double>& sizes) const;

  std::map<MemberId, std::bitset<kSlotCount>> complete_;  // the copies of learners
  std::optional<Backlog> backlog_;
  std::deque<Sample> samples_;
  Micros sample_at_ = 0;
  Micros still_until_ = 0;  // the time of the last sample up to which nothing in the window had advanced
  double share_ = 0;
  MoveProgress progress_;
  Mover::Copied sampled_;    // what progress_ has counted
  bool seen_whole_ = false;  // the change began in this term
  Mover::Copied before_;     // what had been copied when it began
  std::optional<Totals> last_;
};

}  // namespace chainring::coordinator
