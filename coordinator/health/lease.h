// The leader's record of leases [lease-grant]: which members were granted one, and when each may be counted as lapsed.
// Also records members that chains do without for a while although they have a lease [gray-failure].
//
// A member is *fresh* for half a lease after its last renewal, so it may miss one heartbeat. It is then *late*, and
// *silent* after two thirds of a lease. Members that stop together have renewed up to a heartbeat apart, so all of them
// are silent before the first lease expires. Both limits assume that `heartbeat-ms` is less than a quarter of
// `lease-ms`. A round trip is *too long* above a quarter of a lease, because a renewal takes two of them.
//
// Volatile: a new leader begins with an empty record. Pure: time is an argument, the turn's reading [lease-check].
// Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <unordered_map>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

// Whether a member that has applied this table version may be granted a lease. It may not while it still has to state
// "stopped" for a change that names it, nor when it is gone or superseded by a later incarnation of its name
// [new-incarnation, lease-grant].
[[nodiscard]] bool may_be_granted(const RingState& ring, const Member& member, TableVersion applied);

// Whether a change that is under way takes the member out of a chain.
[[nodiscard]] bool is_being_left(const RingState& ring, MemberId member);

// How recently a member has renewed its lease. The limits are explained above.
enum class LeaseStanding : uint8_t { fresh, late, silent };

class LeaseBook {
 public:
  // `margin_us` covers the drift between two clocks during one lease.
  LeaseBook(Micros lease_us, Micros margin_us) : lease_us_(lease_us), margin_us_(margin_us) {}
  // For a new leader. The leases of earlier leaders are not known, so every member counts as granted now, for the
  // ring's longest lease or for length(), whichever is longer [longest-lease]. `patience` is added, because nodes that
  // still ask the old leader need time to find the new one; no chain is shortened meanwhile.
  LeaseBook(Micros lease_us, Micros margin_us, const RingState& ring, Micros now, Micros patience);

  [[nodiscard]] Micros lease_us() const { return lease_us_; }
  [[nodiscard]] Micros margin_us() const { return margin_us_; }

  // How long a lease of this leader counts as valid here.
  [[nodiscard]] Micros length() const { return lease_us_ + margin_us_; }
  // For how long a renewal counts as fresh.
  [[nodiscard]] Micros fresh_for() const { return lease_us_ / 2; }
  // A round trip that takes longer than this is too long for the lease.
  [[nodiscard]] Micros round_trip_max() const { return lease_us_ / 4; }

  // The time by which every lease of an earlier leader has expired.
  [[nodiscard]] Micros inherited_until() const { return inherited_until_; }
  // The time by which every lease that is valid at `now` has expired, unless it is renewed.
  [[nodiscard]] Micros all_expired_at(Micros now) const { return std::max(inherited_until_, now + length()); }
  // A grant is sent in this turn. The member counts its lease from when it sent its heartbeat, which was earlier. So
  // its lease is over before it counts as lapsed here.
  void grant(MemberId member, Micros now);
  // The member's process has exited, so its lease ends at this time [early-failover]. Returns false when the lease ends
  // by then anyway, or when the member has never had one.
  bool end_early(MemberId member, Micros at);
  // For the LapseJudge. REQUIRES: no lease of the member is valid from `at` on.
  void move_end(MemberId member, Micros at) { ends_[member] = at; }
  void forget(MemberId member) { ends_.erase(member); }
  void exclude(MemberId member, Micros until) { excluded_until_[member] = until; }

  // Whether no lease of the member can still be valid. True for a member that never was granted one.
  [[nodiscard]] bool lapsed(MemberId member, Micros now) const;
  // Whether the member was granted a lease in this leadership, so that it is known to have been up.
  [[nodiscard]] bool was_granted(MemberId member) const { return granted_.contains(member); }
  // For how long the member has held leases without a gap; 0 when it has none.
  [[nodiscard]] Micros held_for(MemberId member, Micros now) const;
  // When the member's lease ends or has ended; 0 when it was never granted one.
  [[nodiscard]] Micros ends(MemberId member) const;
  // When the member was granted its last lease; 0 when this leader has granted it none.
  [[nodiscard]] Micros renewed_at(MemberId member) const;
  // Depends only on the last grant, and not on ends(). A member that this leader has granted no lease is silent.
  [[nodiscard]] LeaseStanding standing(MemberId member, Micros now) const;
  // Whether chains do without the member as far as others can serve.
  [[nodiscard]] bool is_excluded(MemberId member, Micros now) const;
  // The first time after `now` at which a member lapses, or is not set aside any more; kNever for none.
  [[nodiscard]] Micros next_end(Micros now) const;

 private:
  Micros lease_us_;
  Micros margin_us_;
  Micros inherited_until_ = 0;
  std::unordered_map<MemberId, Micros> ends_;
  std::unordered_map<MemberId, Micros> held_since_;
  std::unordered_map<MemberId, Micros> granted_;  // and when the last lease was
  std::unordered_map<MemberId, Micros> excluded_until_;
};

// Whether no member that holds the range, or is about to begin it, has a lease.
[[nodiscard]] bool stands_still(const RingState& ring, const LeaseBook& leases, const protocol::TableRange& range,
                                Micros now);

}  // namespace chainring::coordinator
