#include "coordinator/ring/planner.h"

#include "coordinator/ring/candidates.h"
#include "ring/succession.h"

namespace chainring::coordinator {
namespace {

using protocol::MemberState;
using Chain = std::vector<MemberId>;

bool is_live(const RingState& ring, const LeaseBook& leases, MemberId id, Micros now) {
  const Member* member = ring.member(id);
  return member != nullptr && !member->gone() && !leases.lapsed(id, now);
}

bool is_healthy(const RingState& ring, const LeaseBook& leases, Micros now) {
  return !ring.stopped() && std::ranges::all_of(ring.members(), [&](const Member& member) {
    return member.gone() || (member.is_there() && !leases.lapsed(member.listed.id, now));
  });
}

// Whether some slots are down to one copy, or to none. An absent member may then have kept a copy that is still needed,
// and it would exit if it were gone [kept-copy].
bool is_down_to_one_copy(const RingState& ring, const LeaseBook& leases, Micros now) {
  const auto lives = [&](MemberId id) { return is_live(ring, leases, id, now); };
  return !ring.stopped() && std::ranges::any_of(ring.ranges(), [&](const protocol::TableRange& range) {
    return protocol::lacks_copies(range, ring.copies()) && std::ranges::count_if(range.chain, lives) < 2;
  });
}

// Members that can begin slots now, by ascending id; only ids above `after`.
enum class Eligible { all, placed };
std::vector<ring::Candidate> candidates(const RingState& ring, const LeaseBook& leases, Micros now, MemberId after,
                                        Eligible eligible, const WorkerCounts& workers = {}) {
  std::vector<ring::Candidate> found = all_candidates(ring, workers);
  std::erase_if(found, [&](const ring::Candidate& one) {
    const Member& member = *ring.member(one.id);
    return (eligible == Eligible::placed && !member.placed) || one.id <= after || member.draining ||
           !is_live(ring, leases, one.id, now) || ring.members().superseded(member);
  });
  return found;
}

// Since when an absent member has been away, by this leader's clock. The leader's record of leases may have begun long
// after that.
Micros absent_from(const Member& member, const LeaseBook& leases, Micros now, Millis lock_time) {
  const Micros found_absent = now - (lock_time - *member.absent_since) * kMicrosPerMilli;
  const Micros ends = leases.ends(member.listed.id);
  return ends == 0 ? found_absent : std::min(ends, found_absent);
}

// The range goes on with what is left of its chain.
void append_chains(const protocol::TableRange& range, const Chain& left, std::vector<IntendedRun>& runs) {
  for (uint32_t first = range.first; first <= range.last;) {
    const uint32_t last = std::min<uint32_t>(range.last, first | (ring::kSlotsPerStretch - 1));
    const auto slot = static_cast<Slot>(first);
    append_run(runs, slot, static_cast<Slot>(last), ring::chain_after_loss(slot, basis(range), left));
    first = last + 1;
  }
}

}  // namespace

std::vector<IntendedRun> chains_from_empty(const RingState& ring, const LeaseBook& leases, Micros now,
                                           const Slots& slots) {
  const std::vector<ring::Candidate> members = candidates(ring, leases, now, kNoMember, Eligible::placed);
  std::vector<IntendedRun> runs;
  if (members.empty()) return runs;
  std::vector<ring::Chain> in_force(kSlotCount);
  for (const protocol::TableRange& range : ring.ranges()) {
    for (uint32_t slot = range.first; slot <= range.last; ++slot) {
      if (!slots.test(slot)) in_force[slot] = basis(range);
    }
  }
  const std::vector<ring::Chain> target = ring::target_table(members, ring.copies(), in_force);
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    if (slots.test(slot)) append_run(runs, static_cast<Slot>(slot), static_cast<Slot>(slot), target[slot]);
  }
  return runs;
}

void Planner::skip_renewed_leases(const LeaseBook& leases, Micros now) {
  if (healthy_at_ && now >= lease_check_) lease_check_ = leases.next_end(*healthy_at_);
}

Plan Planner::plan(const RingState& ring, const LeaseBook& leases, Micros now, Millis lock_time) {
  Plan plan;
  next_check_ = kNever;
  lease_check_ = leases.next_end(now);
  healthy_at_ = is_healthy(ring, leases, now) ? std::optional(now) : std::nullopt;
  plan_states(ring, leases, now, lock_time, plan);
  if (ring.ranges().empty() || (ring.stopped() && !ring.stop().saves)) {
    plan_first_table(ring, leases, now, plan);
    return plan;
  }
  plan_failover(ring, leases, now, plan);
  return plan;
}

void Planner::plan_states(const RingState& ring, const LeaseBook& leases, Micros now, Millis lock_time, Plan& plan) {
  std::erase_if(expected_since_, [&](const auto& entry) {
    return leases.ends(entry.first) != 0 || ring.member(entry.first) == nullptr;
  });
  MemberStatesEntry entry;
  entry.time = lock_time;
  for (const Member& member : ring.members()) {
    if (member.gone()) continue;
    const MemberId id = member.listed.id;
    const bool absent = member.listed.state == MemberState::absent;
    if (!leases.lapsed(id, now)) {
      // A new leader assumes that every member has a lease of the last leader, also members that are absent for long.
      if (!absent || !leases.was_granted(id)) continue;
      entry.changes.push_back({id, ring.in_any_chain(id) ? MemberState::up : MemberState::joining});
      continue;
    }
    // A node that idled at the stop has nothing to bring back.
    const bool idled =
        !ring.stop().seals.empty() && id <= ring.stopped_before() && !member.placed && !ring.in_any_chain(id);
    if (idled || ring.members().superseded(member)) {
      entry.changes.push_back({id, MemberState::gone});
    } else if (!member.absent_since) {
      if (leases.ends(id) != 0 || !is_expected(id, now)) entry.changes.push_back({id, MemberState::absent});
    } else if (const Micros repair_at = absent_from(member, leases, now, lock_time) + options_.repair_after_us;
               now < repair_at) {
      check_at(repair_at);
    } else if (!ring.in_any_chain(id) && (!may_keep_copies(member) || !is_down_to_one_copy(ring, leases, now))) {
      entry.changes.push_back({id, MemberState::gone});
    } else if (member.placed && !member.dropped_from_target) {
      entry.dropped_from_target.push_back(id);  // it may return with slots that are needed [last-copy]
    }
  }
  if (!entry.dropped_from_target.empty() && !may_drop_from_target(ring, leases, now)) entry.dropped_from_target.clear();
  if (!entry.changes.empty() || !entry.dropped_from_target.empty()) plan.states = std::move(entry);
}

// Whether a member that has registered may still ask for its first lease. A member that died in between would otherwise
// keep its place forever.
bool Planner::is_expected(MemberId id, Micros now) {
  const Micros until = expected_since_.try_emplace(id, now).first->second + options_.settle_us;
  if (now >= until) return false;
  check_at(until);
  return true;
}

// Whether absent members may be struck from the target. Another member must be up, and for so long that members that
// were cut off together would be back too. After an orderly stop every member with a place is waited for
// [orderly-stop].
bool Planner::may_drop_from_target(const RingState& ring, const LeaseBook& leases, Micros now) {
  if (ring.stopped()) return false;
  Micros longest = 0;
  for (const Member& member : ring.members()) {
    if (member.in_target()) longest = std::max(longest, leases.held_for(member.listed.id, now));
  }
  if (longest >= options_.settle_us) return true;
  if (longest > 0) check_at(now + options_.settle_us - longest);
  return false;
}

// All slots at once, without data: when the cluster is new, or was stopped in order and its nodes have returned
// [orderly-stop]. After a stop, every node with a place is waited for. In a new cluster this is so when an operator
// names the nodes rather than their number.
void Planner::plan_first_table(const RingState& ring, const LeaseBook& leases, Micros now, Plan& plan) const {
  const MemberId before = ring.stopped() ? ring.stopped_before() : kNoMember;
  const bool by_place = ring.stopped() || options_.initial_nodes == 0;
  const size_t needed = by_place ? std::max<size_t>(1, ring.members().placed_count()) : options_.initial_nodes;
  for (const Member& member : ring.members()) {
    // A member from before the stop may still serve.
    if (member.listed.id <= before && !leases.lapsed(member.listed.id, now)) return;
  }
  const std::vector<ring::Candidate> members =
      candidates(ring, leases, now, before, by_place ? Eligible::placed : Eligible::all, workers_);
  if ((by_place ? members.size() : count_nodes(members)) < needed) return;
  const std::vector<ring::Chain> target = ring::target_table(members, ring.copies(), {});
  IntentionEntry entry;
  entry.from_empty = true;
  entry.planned_on = ring.ranges_version();
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    append_run(entry.runs, static_cast<Slot>(slot), static_cast<Slot>(slot), target[slot]);
  }
  plan.intention = std::move(entry);
  for (const Member& member : ring.members()) {
    if (member.listed.id <= before && !member.gone()) plan.gone.push_back(member.listed.id);
  }
}

// Each of N workers counts as one Nth of a node.
size_t Planner::count_nodes(const std::vector<ring::Candidate>& members) const {
  std::map<uint32_t, size_t> by_workers;
  for (const ring::Candidate& member : members) {
    const auto known = workers_.find(member.id);
    ++by_workers[known == workers_.end() ? 1 : known->second];
  }
  size_t nodes = 0;
  for (const auto& [workers, count] : by_workers) nodes += count / workers;
  return nodes;
}

void Planner::plan_failover(const RingState& ring, const LeaseBook& leases, Micros now, Plan& plan) {
  // An epoch is activated for all of its slots at once, so slots that stand still get an epoch of their own afterwards.
  std::vector<IntendedRun> going, standing;
  for (const protocol::TableRange& range : ring.ranges()) {
    if (ring.lost(range) || ring.stop().seal_of(range) != nullptr) {
      settle_at(range, kSettled);  // no member can return to it, or the StartPlanner decides
      continue;
    }
    const Chain live = serving(ring, leases, basis(range), now);
    const Chain next = serving(ring, leases, range.next_chain, now);
    if (const std::optional<Chain> chain = chain_to_intend(range, live, next.size() == range.next_chain.size(), now)) {
      append_chains(range, *chain, live.empty() ? standing : going);
    }
  }
  if (going.empty() && standing.empty()) return;
  IntentionEntry entry;
  entry.planned_on = ring.ranges_version();
  entry.runs = std::move(going.empty() ? standing : going);
  plan.intention = std::move(entry);
}

// The chain's members that have leases. Members that are about to end or set aside are left out, unless there are no
// others.
Planner::Chain Planner::serving(const RingState& ring, const LeaseBook& leases, const Chain& chain, Micros now) {
  Chain live, staying;
  for (const MemberId id : chain) {
    if (!is_live(ring, leases, id, now)) continue;
    live.push_back(id);
    if (!ring.member(id)->draining && !leases.is_excluded(id, now)) staying.push_back(id);
  }
  return staying.empty() ? live : staying;
}

// The chain that the range should change to; nullopt when no change is needed or possible. `can_finish` says whether
// all members of the intended chain are up.
std::optional<Chain> Planner::chain_to_intend(const protocol::TableRange& range, const Chain& live, bool can_finish,
                                              Micros now) {
  const Chain& holders = basis(range);
  if (live.empty()) {
    // The chain stands still [last-copy]. A change under way is taken back, so that any member of the old chain that
    // returns can go on.
    settle_at(range, kNever);
    if (range.next_epoch != 0 && range.next_chain != holders) return holders;
    return std::nullopt;
  }
  if (still_settling(range, live.size(), now)) return std::nullopt;
  if (range.next_epoch == 0) return live == holders ? std::nullopt : std::optional(live);
  return can_finish ? std::nullopt : std::optional(live);
}

// Whether a chain that stood still waits for its other members. Members that were cut off together return within
// moments of each other, and the first one to return may be on a sick host.
bool Planner::still_settling(const protocol::TableRange& range, size_t live, Micros now) {
  Micros until = kSettled;
  for (uint32_t slot = range.first; slot <= range.last; ++slot) {
    Micros& settled_at = settled_at_[slot];
    if (settled_at == kNever) settled_at = now + options_.settle_us;
    until = std::max(until, settled_at);
  }
  if (until == kSettled) return false;
  if (live == 1) until += options_.second_copy_us;
  if (live == basis(range).size() || now >= until) {
    settle_at(range, kSettled);
    return false;
  }
  check_at(until);
  return true;
}

void Planner::settle_at(const protocol::TableRange& range, Micros when) {
  std::fill(settled_at_.begin() + range.first, settled_at_.begin() + range.last + 1, when);
}

}  // namespace chainring::coordinator
