#include "coordinator/ring/orderly_stop.h"

#include <algorithm>

#include "coordinator/ring/seal_planner.h"

namespace chainring::coordinator {

void OrderlyStop::follow(const RingState& ring, Micros now) {
  if (!ring.stopped()) {
    *this = OrderlyStop();
    return;
  }
  since_ = saving_ ? now : std::min(since_, now);
  saving_ = saving_of(ring) == Saving::under_way;
  for (const Member& member : ring.members()) {
    const MemberId id = member.listed.id;
    // A member that was absent when the stop was recorded does not show whether the stop has begun.
    if (member.missed_stop ||
        !(ring.in_any_chain(id) || (member.placed && ring.stop().saves && id <= ring.stopped_before())))
      continue;
    if (member.is_there()) {
      there_since_.try_emplace(id, now);
      continue;
    }
    there_since_.erase(id);
    if (ended_.insert(id).second) since_ = now;
  }
}

bool OrderlyStop::lapsed(const LeaseBook& leases, Micros now) {
  // That a member has ended is known one lease after its last renewal, and a little later when an earlier leader
  // granted the lease.
  const Micros known_after = 2 * leases.lease_us() + leases.margin_us();
  lapses_at_ = kNever;
  if (saving_) return false;
  for (const auto& [id, there_since] : there_since_) {
    if (!leases.was_granted(id) || leases.lapsed(id, now)) continue;
    const Micros quiet_since = std::max(since_, there_since);
    const Micros seen_since = now - leases.held_for(id, now);
    lapses_at_ = std::min(lapses_at_, std::max(quiet_since + kLapsesAfter, seen_since) + known_after);
  }
  if (now < lapses_at_) return false;
  lapses_at_ = kNever;  // until the next call
  return true;
}

}  // namespace chainring::coordinator
