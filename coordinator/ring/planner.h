// Plans changes of membership and chains that are urgent: the first table, chains without members that lapsed or are
// about to end, the start after an orderly stop [intention-first, last-copy, orderly-stop]. Moves towards the target,
// which are not urgent, are planned by the Mover. The LossPlanner decides about slots that no member can serve.
//
// Volatile: a new leader plans anew from the replicated state and its own record of leases. Pure: time is an argument.
// Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <bitset>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/health/lease.h"
#include "coordinator/ring/kept_book.h"
#include "coordinator/state/entries/ring_entries.h"
#include "coordinator/state/ring_state.h"
#include "ring/placement.h"

namespace chainring::coordinator {

struct PlannerOptions {
  size_t initial_nodes = 0;    // so many nodes must be up for the first table; 0: all that an operator has added
  Micros settle_us = 0;        // how long the members of a chain that stood still may take to return together
  Micros repair_after_us = 0;  // how long a member may be absent before it is struck from the target, or forgotten
  Micros second_copy_us = 0;   // added to settle_us while only one of them has returned [second-copy]
};

struct Plan {
  std::optional<MemberStatesEntry> states;
  std::optional<IntentionEntry> intention;
  // Members that the intention declares gone, whatever lease they have. None of them may be granted a lease until it is
  // applied.
  std::vector<MemberId> gone;
};

using Slots = std::bitset<kSlotCount>;

// Returns no slots for a range that is malformed.
[[nodiscard]] inline Slots slots_between(uint32_t first, uint32_t last) {
  return first > last || last >= kSlotCount ? Slots() : ~Slots() >> (kSlotCount - 1 - (last - first)) << first;
}

// New, empty chains for these slots, made of members that are in the ring and have leases. Returns none when there is
// no such member.
[[nodiscard]] std::vector<IntendedRun> chains_from_empty(const RingState& ring, const LeaseBook& leases, Micros now,
                                                         const Slots& slots);

class Planner {
 public:
  explicit Planner(PlannerOptions options) : options_(options) {}

  // The member is one of so many workers, which together count as one of the initial nodes. Call it only before the
  // first table. Returns whether this is news.
  [[nodiscard]] bool note_workers(MemberId member, uint32_t workers) {
    return workers > 1 && workers_.try_emplace(member, workers).second;
  }
  // The next proposals, at this lock time. REQUIRES: everything proposed from earlier plans has been applied or lost.
  [[nodiscard]] Plan plan(const RingState& ring, const LeaseBook& leases, Micros now, Millis lock_time);
  // When plan() may return something else although neither state nor leases have changed; kNever: not by time alone.
  [[nodiscard]] Micros next_check() const { return std::min(next_check_, lease_check_); }
  // Call it before next_check() is compared with `now`. While all members renew their leases in time, it moves the
  // check on to the next end of a lease, so that a healthy cluster is not planned again and again.
  void skip_renewed_leases(const LeaseBook& leases, Micros now);

 private:
  using Chain = std::vector<MemberId>;
  void plan_states(const RingState& ring, const LeaseBook& leases, Micros now, Millis lock_time, Plan& plan);
  void plan_first_table(const RingState& ring, const LeaseBook& leases, Micros now, Plan& plan) const;
  [[nodiscard]] size_t count_nodes(const std::vector<ring::Candidate>& members) const;
  void plan_failover(const RingState& ring, const LeaseBook& leases, Micros now, Plan& plan);
  [[nodiscard]] static Chain serving(const RingState& ring, const LeaseBook& leases, const Chain& chain, Micros now);
  [[nodiscard]] bool is_expected(MemberId id, Micros now);
  [[nodiscard]] bool may_drop_from_target(const RingState& ring, const LeaseBook& leases, Micros now);
  [[nodiscard]] std::optional<Chain> chain_to_intend(const protocol::TableRange& range, const Chain& live,
                                                     bool can_finish, Micros now);
  [[nodiscard]] bool still_settling(const protocol::TableRange& range, size_t live, Micros now);
  void settle_at(const protocol::TableRange& range, Micros when);
  void check_at(Micros when) { next_check_ = std::min(next_check_, when); }

  static constexpr Micros kSettled = 0;

  PlannerOptions options_;
  // By slot: kNever while its chain stands still. When a member is back: until when the chain waits for the others.
  // Else kSettled. Each slot has its own time, because chains stand still at different times, and some for good.
  std::vector<Micros> settled_at_ = std::vector<Micros>(kSlotCount, kSettled);
  // When each member was first seen that has registered and was never granted a lease.
  std::map<MemberId, Micros> expected_since_;
  std::map<MemberId, uint32_t> workers_;  // see note_workers()
  Micros next_check_ = kNever;
  Micros lease_check_ = kNever;       // the next end of a lease or of an exclusion
  std::optional<Micros> healthy_at_;  // the time of the last plan, if all members were there and had leases then
};

}  // namespace chainring::coordinator
