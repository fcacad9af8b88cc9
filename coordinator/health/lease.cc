#include "coordinator/health/lease.h"

#include <algorithm>

#include "ring/table.h"

namespace chainring::coordinator {

bool may_be_granted(const RingState& ring, const Member& member, TableVersion applied) {
  return applied >= member.must_apply && !member.gone() && !ring.members().superseded(member);
}

bool is_being_left(const RingState& ring, MemberId member) {
  return std::any_of(ring.ranges().begin(), ring.ranges().end(), [&](const protocol::TableRange& range) {
    return range.next_epoch != 0 && ring::contains(range.chain, member) && !ring::contains(range.next_chain, member);
  });
}

LeaseBook::LeaseBook(Micros lease_us, Micros margin_us, const RingState& ring, Micros now, Micros patience)
    : LeaseBook(lease_us, margin_us) {
  inherited_until_ = now + std::max(length(), ring.longest_lease());
  for (const Member& member : ring.members()) {
    if (member.gone()) continue;
    ends_[member.listed.id] = inherited_until_ + patience;
    held_since_[member.listed.id] = now;
  }
}

void LeaseBook::grant(MemberId member, Micros now) {
  Micros& granted = granted_[member];
  granted = std::max(granted, now);
  if (lapsed(member, now)) held_since_[member] = now;
  Micros& end = ends_[member];
  end = std::max(end, now + lease_us_ + margin_us_);
}

bool LeaseBook::end_early(MemberId member, Micros at) {
  if (lapsed(member, at)) return false;
  ends_[member] = at;
  return true;
}

bool LeaseBook::lapsed(MemberId member, Micros now) const { return now >= ends(member); }

Micros LeaseBook::held_for(MemberId member, Micros now) const {
  const auto since = held_since_.find(member);
  return since == held_since_.end() || lapsed(member, now) ? 0 : now - since->second;
}

Micros LeaseBook::ends(MemberId member) const {
  const auto at = ends_.find(member);
  return at == ends_.end() ? 0 : at->second;
}

Micros LeaseBook::renewed_at(MemberId member) const {
  const auto at = granted_.find(member);  // ends() may be later, by the patience of a new leader
  return at == granted_.end() ? 0 : at->second;
}

LeaseStanding LeaseBook::standing(MemberId member, Micros now) const {
  const Micros age = now - renewed_at(member);
  if (!was_granted(member) || age > lease_us_ * 2 / 3) return LeaseStanding::silent;
  return age < fresh_for() ? LeaseStanding::fresh : LeaseStanding::late;
}

bool LeaseBook::is_excluded(MemberId member, Micros now) const {
  const auto at = excluded_until_.find(member);
  return at != excluded_until_.end() && now < at->second;
}

Micros LeaseBook::next_end(Micros now) const {
  Micros next = kNever;
  for (const auto* ends : {&ends_, &excluded_until_}) {
    for (const auto& [member, end] : *ends) {
      if (end > now) next = std::min(next, end);
    }
  }
  return next;
}

bool stands_still(const RingState& ring, const LeaseBook& leases, const protocol::TableRange& range, Micros now) {
  const std::vector<MemberId>& holders = basis(range);
  return !ring.stopped() && std::all_of(holders.begin(), holders.end(), [&](MemberId id) {
    const Member* holder = ring.member(id);
    return holder == nullptr || holder->gone() || leases.lapsed(id, now);
  });
}

}  // namespace chainring::coordinator
