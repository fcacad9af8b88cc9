#include "coordinator/state/members.h"

#include <set>

#include "ring/table.h"

namespace chainring::coordinator {

using protocol::MemberState;

// Ids ascend with few gaps, so the distance from the last id tells where the search can begin. The member is often
// there.
const Member* Members::by_id(MemberId id) const {
  if (members_.empty() || id > last_id()) return nullptr;
  auto at = members_.end() - 1 - static_cast<ptrdiff_t>(std::min<size_t>(last_id() - id, members_.size() - 1));
  if (at->listed.id == id) return &*at;
  at = std::lower_bound(at, members_.end(), id,
                        [](const Member& member, MemberId wanted) { return member.listed.id < wanted; });
  return at != members_.end() && at->listed.id == id ? &*at : nullptr;
}

const Member* Members::find(Incarnation incarnation) const {
  const auto at = by_incarnation_.find(incarnation);
  return at == by_incarnation_.end() ? nullptr : by_id(at->second);
}

const Member* Members::newest(std::string_view name) const {
  const auto last = last_by_name_.find(std::string(name));
  if (last == last_by_name_.end()) return nullptr;
  if (const Member* const member = by_id(last->second); member != nullptr && !member->gone()) return member;
  for (auto member = members_.rbegin(); member != members_.rend(); ++member) {
    if (member->listed.name == name && !member->gone()) return &*member;
  }
  return nullptr;
}

bool Members::superseded(const Member& older) const {
  const auto last = last_by_name_.find(older.listed.name);
  return last != last_by_name_.end() && last->second > older.listed.id;
}

void Members::index(const Member& member) {
  by_incarnation_.try_emplace(member.listed.incarnation, member.listed.id);
  last_by_name_[member.listed.name] = member.listed.id;
}

void Members::index_all() {
  by_incarnation_.clear();
  last_by_name_.clear();
  for (const Member& member : members_) index(member);
}

bool Members::full() const {
  return std::count_if(members_.begin(), members_.end(), [](const Member& member) { return !member.gone(); }) >=
         static_cast<ptrdiff_t>(kMembersMax);
}

size_t Members::placed_count() const {
  return static_cast<size_t>(std::count_if(members_.begin(), members_.end(), [](const Member& member) {
    return member.placed && !member.dropped_from_target && !member.gone();
  }));
}

bool Members::well_formed(const std::vector<IntendedRun>& runs, bool may_be_empty) const {
  uint32_t next = 0;
  for (const IntendedRun& run : runs) {
    if (run.first < next || run.last < run.first || run.last >= kSlotCount) return false;
    if (run.chain.empty() && !may_be_empty) return false;
    next = run.last + 1u;
    for (size_t i = 0; i < run.chain.size(); ++i) {
      if (by_id(run.chain[i]) == nullptr) return false;
      if (std::count(run.chain.begin(), run.chain.end(), run.chain[i]) != 1) return false;
    }
  }
  return !runs.empty();
}

// Whether a slot would be lost when all leaving members have ended.
bool Members::holds_alone(const Member& leaving, const Ranges& ranges) const {
  return std::any_of(ranges.begin(), ranges.end(), [&](const protocol::TableRange& range) {
    return ring::contains(range.chain, leaving.listed.id) &&
           std::all_of(range.chain.begin(), range.chain.end(), [&](MemberId id) {
             const Member* holder = by_id(id);
             return holder == nullptr || holder->draining;
           });
  });
}

void Members::forget_gone(const Ranges& ranges) {
  size_t kept = 0;
  for (size_t i = members_.size(); i-- > 0;) {  // the latest ones are the likeliest to return
    if (!members_[i].gone() || is_named(ranges, members_[i].listed.id)) continue;
    if (++kept > kGoneMembersMax) members_.erase(members_.begin() + static_cast<ptrdiff_t>(i));
  }
  if (kept > kGoneMembersMax) index_all();
}

// A node that returns gets its earlier place in the ring: its slots, which are copied to it, and its weight.
uint64_t Members::add(Member member) {
  uint64_t changes = 0;
  for (Member& earlier : members_) {
    if (earlier.listed.name != member.listed.name) continue;
    if (earlier.weight_overridden) member.listed.weight = earlier.listed.weight;
    member.weight_overridden = earlier.weight_overridden;
    if (!std::exchange(earlier.placed, false)) continue;
    member.placed = true;
    ++changes;
  }
  index(member);
  members_.push_back(std::move(member));
  return changes;
}

// Members that are about to end and hold slots alone get no place in the target. Other slots go on without them at
// once, and their place is kept for the next incarnation.
uint64_t Members::evacuate_leaving(const Ranges& ranges) {
  uint64_t changes = 0;
  for (Member& member : members_) {
    if (!member.draining || member.gone() || member.evacuated || !member.placed || !holds_alone(member, ranges))
      continue;
    member.evacuated = true;
    ++changes;
  }
  return changes;
}

void Members::recover(const protocol::TableMessage& table) {
  for (const protocol::TableMember& listed : table.members) {
    Member& member = members_.emplace_back();
    member.listed = listed;
    member.weight_overridden = true;  // the present weights are kept
  }
  std::sort(members_.begin(), members_.end(),
            [](const Member& a, const Member& b) { return a.listed.id < b.listed.id; });
  index_all();
  std::set<MemberId> wanted;
  for (const protocol::TableRange& range : table.ranges) {
    wanted.insert(range.chain.begin(), range.chain.end());
    wanted.insert(range.next_chain.begin(), range.next_chain.end());
    wanted.insert(range.goal.begin(), range.goal.end());
  }
  // A node that has returned as a new incarnation takes the place of the earlier one, even when the chains still name
  // both.
  for (Member& member : members_) {
    const auto holds_its_place = [&](const Member& same) {
      return same.listed.name == member.listed.name && same.listed.state != MemberState::leaving &&
             wanted.contains(same.listed.id);
    };
    const bool goes = member.gone() || member.listed.state == MemberState::leaving || superseded(member);
    member.placed = !goes && std::any_of(members_.begin(), members_.end(), holds_its_place);
  }
}

// Derives the members' states from their places and slots.
void Members::refresh_states(const SlotsByMember& held) {
  for (Member& member : members_) {
    if (member.gone() || member.listed.state == MemberState::absent) continue;
    MemberState state = MemberState::joining;
    if (member.draining) {
      state = MemberState::leaving;
    } else if (held.contains(member.listed.id)) {
      state = member.placed ? MemberState::up : MemberState::leaving;
    }
    member.listed.state = state;
  }
}

// The place of a node that is away, or about to end, keeps its size for the next incarnation.
void PlaceSizes::measure(const Members& members, const SlotsByMember& held, const std::vector<IntendedRun>& target,
                         bool target_is_current) {
  SlotsByMember wanted;
  for (const IntendedRun& run : target) {
    for (const MemberId id : run.chain) wanted[id] += run.last - run.first + 1u;
  }
  std::map<std::string_view, uint32_t> sizes;  // of the names that are still listed
  for (const Member& member : members) {
    const protocol::TableMember& listed = member.listed;
    uint32_t& slots = sizes.try_emplace(listed.name, of(listed.name)).first->second;
    if (member.gone() || member.draining || listed.state == MemberState::absent) continue;
    if (target_is_current) slots = std::min(slots, wanted[listed.id]);
    const auto now = held.find(listed.id);
    if (now != held.end()) slots = std::max(slots, now->second);
  }
  std::vector<PlaceSize> measured;
  for (const auto& [name, slots] : sizes) {
    if (slots > 0) measured.push_back({std::string(name), slots});
  }
  place_sizes_ = std::move(measured);
}

uint32_t PlaceSizes::of(std::string_view name) const {
  const auto at = std::lower_bound(place_sizes_.begin(), place_sizes_.end(), name,
                                   [](const PlaceSize& place, std::string_view wanted) { return place.name < wanted; });
  return at == place_sizes_.end() || at->name != name ? 0 : at->slots;
}

}  // namespace chainring::coordinator
