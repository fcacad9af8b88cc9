#include "ring/table.h"

#include <algorithm>
#include <set>

#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"
#include "protocol/wire/runs.h"

namespace chainring::ring {
namespace {

using MemberIndex = std::unordered_map<MemberId, size_t>;

Status corrupt(std::string message) { return {ErrorCode::corrupt, std::move(message)}; }

Result<MemberIndex> index_members(const std::vector<protocol::TableMember>& members) {
  MemberIndex index;
  index.reserve(members.size());
  for (size_t i = 0; i < members.size(); ++i) {
    const MemberId id = members[i].id;
    if (id == kNoMember) return corrupt("a member in the cluster map has the id 0");
    if (!index.emplace(id, i).second) return corrupt(concat("member ", id, " is listed twice"));
  }
  return index;
}

Status check_chain(const std::vector<MemberId>& chain, const MemberIndex& members, Slot first_slot) {
  if (chain.size() > members.size()) {
    return corrupt(concat("the chain of slot ", first_slot, " is longer than the list of members"));
  }
  for (size_t i = 0; i < chain.size(); ++i) {
    if (!members.contains(chain[i])) {
      return corrupt(concat("the chain of slot ", first_slot, " names member ", chain[i], ", which is not listed"));
    }
    for (size_t j = 0; j < i; ++j) {
      if (chain[i] == chain[j]) {
        return corrupt(concat("the chain of slot ", first_slot, " names member ", chain[i], " twice"));
      }
    }
  }
  return {};
}

Status check_range(const protocol::TableRange& range, uint32_t expected_first, const MemberIndex& members) {
  if (range.first != expected_first) {
    return corrupt(concat("a range begins at slot ", range.first, " instead of ", expected_first));
  }
  if (range.last < range.first || range.last >= kSlotCount) {
    return corrupt(concat("the range that begins at slot ", range.first, " ends at slot ", range.last));
  }
  if (range.next_epoch != 0 && range.next_epoch <= range.epoch) {
    return corrupt(concat("slot ", range.first, " would go from epoch ", range.epoch, " back to ", range.next_epoch));
  }
  if (Status status = check_chain(range.chain, members, range.first); !status) return status;
  if (Status status = check_chain(range.next_chain, members, range.first); !status) return status;
  return check_chain(range.goal, members, range.first);
}

Result<protocol::Placement> placement_of(const protocol::TableMessage& message) {
  Result<protocol::PlacementRules> in_force = protocol::PlacementRules::compile(message.rules);
  if (!in_force) return in_force.status();
  if (message.rules_change == 0) return protocol::Placement(*std::move(in_force));
  const bool is_moving = message.move.phase == protocol::RulesPhase::move;
  Result<protocol::PlacementRules> other =
      protocol::PlacementRules::compile(is_moving ? message.move.previous_rules : message.next_rules);
  if (!other) return other.status();
  return protocol::Placement(*std::move(in_force), *std::move(other), message.move.phase);
}

std::vector<bool> find_ranges_without_log(const protocol::TableMessage& message) {
  std::set<MemberId> behind;
  for (const protocol::LogStatus& log : message.logs) {
    if (log.state == protocol::LogState::behind) behind.insert(log.member);
  }
  const auto is_behind = [&behind](MemberId member) { return behind.contains(member); };
  std::vector<bool> found;
  found.reserve(message.ranges.size());
  for (const protocol::TableRange& range : message.ranges) {
    found.push_back(!range.chain.empty() && std::ranges::all_of(range.chain, is_behind));
  }
  return found;
}

}  // namespace

bool contains(const std::vector<MemberId>& chain, MemberId member) {
  return std::find(chain.begin(), chain.end(), member) != chain.end();
}

bool names(const protocol::TableRange& range, MemberId member) {
  return contains(range.chain, member) || contains(range.next_chain, member);
}

bool same_chains(const protocol::TableRange& a, const protocol::TableRange& b) {
  return a.epoch == b.epoch && a.next_epoch == b.next_epoch && a.chain == b.chain && a.next_chain == b.next_chain &&
         a.goal == b.goal;
}

Result<Table> Table::from_message(const protocol::TableMessage& message) {
  Result<MemberIndex> members = index_members(message.members);
  if (!members) return members.status();

  Result<protocol::Placement> placement = placement_of(message);
  if (!placement) return corrupt(std::string(placement.status().message()));

  Table table;
  table.message_ = message;
  table.placement_ = *std::move(placement);
  table.member_index_ = *std::move(members);
  if (message.ranges.empty()) return table;

  table.range_of_slot_.reserve(kSlotCount);
  for (uint32_t i = 0; i < message.ranges.size(); ++i) {
    const protocol::TableRange& range = message.ranges[i];
    const auto next_slot = static_cast<uint32_t>(table.range_of_slot_.size());
    if (Status status = check_range(range, next_slot, table.member_index_); !status) return status;
    table.range_of_slot_.resize(uint32_t{range.last} + 1, i);
  }
  if (table.range_of_slot_.size() != kSlotCount) {
    return corrupt(concat("the ranges end at slot ", table.range_of_slot_.size() - 1));
  }
  table.range_lacks_log_ = find_ranges_without_log(message);
  table.any_lacks_log_ = std::ranges::count(table.range_lacks_log_, true) > 0;
  return table;
}

const protocol::TableRange& Table::range(Slot slot) const {
  ASSERT(has_ranges(), "a table without ranges serves no slot");
  ASSERT(slot < kSlotCount, "slots end at 16383");
  return message_.ranges[range_of_slot_[slot]];
}

std::string Table::stored_rules() const {
  if (!placement_.is_moving()) return encode(message_.rules);
  std::vector<std::string> both = message_.rules;
  both.emplace_back();
  both.insert(both.end(), message_.move.previous_rules.begin(), message_.move.previous_rules.end());
  return encode(both);
}

MemberId Table::head(Slot slot) const {
  const std::vector<MemberId>& chain = range(slot).chain;
  return chain.empty() ? kNoMember : chain.front();
}

const protocol::TableMember* Table::member(MemberId id) const {
  const auto found = member_index_.find(id);
  return found == member_index_.end() ? nullptr : &message_.members[found->second];
}

std::vector<protocol::SlotRange> Table::headed_by(MemberId id) const {
  std::vector<protocol::SlotRange> headed;
  for (const protocol::TableRange& range : message_.ranges) {
    if (range.chain.empty() || range.chain.front() != id) continue;
    protocol::append_run(headed, {range.first, range.last});
  }
  return headed;
}

size_t Table::replicas_of(std::span<const uint16_t> places) const {
  size_t least = SIZE_MAX;
  for (const uint16_t place : places) {
    const bool is_slot = place < kSlotCount;
    const size_t copies = is_slot && has_ranges() ? range(static_cast<Slot>(place)).chain.size() : 0;
    const size_t others = is_slot ? copies - std::min<size_t>(copies, 1) : message_.coordinators.size() / 2;
    least = std::min(least, others);
  }
  return least == SIZE_MAX ? 0 : least;
}

size_t Table::replicas_of_all(MemberId head) const {
  std::vector<uint16_t> slots;
  for (const protocol::TableRange& range : message_.ranges) {
    const bool is_wanted = head == kNoMember || (!range.chain.empty() && range.chain.front() == head);
    if (is_wanted) slots.push_back(range.first);
  }
  return replicas_of(slots);
}

std::optional<size_t> Table::complete_logs_of(std::span<const uint16_t> places, bool should_be) const {
  using protocol::LogState;
  const auto shows_syncs = [&](const protocol::LogStatus& log) {
    const protocol::TableMember* const writer = member(log.member);
    return writer != nullptr && writer->state != protocol::MemberState::gone &&
           (log.state == LogState::complete || (should_be && log.state == LogState::behind));
  };
  if (!has_ranges() || std::ranges::none_of(message_.logs, shows_syncs)) return std::nullopt;
  const auto logs_of = [&](const protocol::TableRange& range) {
    return static_cast<size_t>(std::ranges::count_if(
        range.chain, [&](MemberId id) { return log_status_of(message_.logs, id).state == LogState::complete; }));
  };
  if (places.empty()) return logs_of(std::ranges::min(message_.ranges, {}, logs_of));
  size_t least = SIZE_MAX;
  for (const uint16_t place : places)
    least = std::min(least, place < kSlotCount ? logs_of(range(place)) : message_.coordinators.size() / 2 + 1);
  return least;
}

uint32_t count_slots_of(MemberId member, std::span<const protocol::TableRange> ranges) {
  uint32_t count = 0;
  for (const protocol::TableRange& range : ranges) {
    if (contains(range.chain, member)) count += range.last - range.first + 1U;
  }
  return count;
}

}  // namespace chainring::ring
