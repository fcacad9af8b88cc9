// Detects that a recorded orderly stop [orderly-stop] is not carried out. The leader then takes the stop back and
// handles lost nodes again. An orderly stop ends every process within seconds. A node that still renews its lease long
// after the last one ended was not asked to end, and its slots must not stand still forever.
//
// Taking the stop back loses no data that a live node holds. Each acknowledged write is at every member of its chain,
// so the chains go on with the remaining members, as after any failure. Slots whose every member has ended then count
// as lost [one-loss-rule].
//
// Volatile: each coordinator measures the time by its own clock, whether it leads or not. So the time does not begin
// anew when the leader changes, only when a coordinator restarts. Pure: time is an argument. Thread-safety: none; one
// owner.
#pragma once

#include <map>
#include <set>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/health/lease.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

class OrderlyStop {
 public:
  // The stop lapses when for so long no further member has ended and one member has held its lease without a gap. Only
  // members that held slots and had a lease when the stop was recorded count. Two leases are added, until the leader
  // knows which members have one.
  static constexpr Micros kLapsesAfter = 30 * kMicrosPerSecond;

  // The ring has changed.
  void follow(const RingState& ring, Micros now);
  // Whether the stop has lapsed by the leases that this coordinator has granted. REQUIRES: it leads.
  [[nodiscard]] bool lapsed(const LeaseBook& leases, Micros now);
  // When lapsed() may become true; kNever: there is nothing to wait for.
  [[nodiscard]] Micros next_check() const { return lapses_at_; }

 private:
  Micros since_ = kNever;  // when a further member was last found to have ended, or the stop was recorded
  // Members that have been absent. Each counts once, so that a member that comes and goes does not delay the lapse
  // forever.
  std::set<MemberId> ended_;
  std::map<MemberId, Micros> there_since_;
  bool saving_ = false;        // the time counts from when the nodes have saved
  Micros lapses_at_ = kNever;  // by present knowledge
};

}  // namespace chainring::coordinator
