#include "node/chain/backlog.h"

#include <algorithm>

namespace chainring::node {

// Returns whether one more member is away.
bool Backlog::update_away(const std::vector<protocol::TableRange>& before, const ring::Table& table, MemberId self) {
  bool is_any_short = false, has_grown = false;
  for (const protocol::TableRange& range : table.message().ranges) {
    if (!protocol::lacks_copies(range, table.message().copies)) continue;
    is_any_short = true;
    auto old = std::ranges::lower_bound(before, range.first, {}, &protocol::TableRange::last);
    for (; old != before.end() && old->first <= range.last; ++old) {
      if (!ring::contains(old->chain, self)) continue;
      for (const MemberId id : old->chain) {
        const bool has_moved_out = !old->goal.empty() && !ring::contains(old->goal, id);
        if (id != self && !has_moved_out && !ring::contains(range.chain, id)) has_grown |= away_.insert(id).second;
      }
    }
  }
  std::erase_if(away_, [&](MemberId id) {
    const protocol::TableMember* const member = table.member(id);
    return !is_any_short || member == nullptr || member->state == protocol::MemberState::gone ||
           member->state == protocol::MemberState::leaving;
  });
  return has_grown;
}

void Backlog::follow(const std::vector<protocol::TableRange>& before, const ring::Table& table, MemberId self) {
  const bool was_needed = is_needed();
  const bool has_grown = update_away(before, table, self);
  if (!was_needed && !is_needed()) return;
  for (const protocol::TableRange& range : table.message().ranges) {
    const bool is_wanted = protocol::lacks_copies(range, table.message().copies) &&
                           std::ranges::any_of(away_, [&](MemberId id) { return !ring::contains(range.chain, id); });
    for (uint32_t number = range.first; number <= range.last; ++number) {
      const auto slot = static_cast<Slot>(number);
      if (is_wanted && !is_recording_[slot] && (has_grown || !is_wanted_[slot])) begin(slot);
      if (!is_wanted && is_recording_[slot]) give_up(slot);
      is_wanted_[slot] = is_wanted;
    }
  }
}

// Every member of the old chain has the records that were acknowledged [chain-prefix].
void Backlog::begin(Slot slot) {
  is_recording_[slot] = true;
  for (const auto* record = slots_[slot].pending.first(); record != nullptr && records(slot); record = record->next) {
    protocol::RecordHead head = record->head;
    head.epoch = slots_[slot].epoch;
    add(head, record->body());
  }
}

[[gnu::noinline]] void Backlog::add(const protocol::RecordHead& head, BodyParts body) {
  const size_t bytes = body.size() + 2 * sizeof(StoredRecord);  // a vector may be half empty
  if (bytes_ + bytes > bytes_max_) return give_up(head.slot);
  const SlotState& state = slots_[head.slot];
  Missed& missed = missed_[head.slot];
  if (missed.records.empty()) missed.base = state.position_at(head.sequence - 1);
  ASSERT(head.sequence == missed.base.sequence + missed.records.size() + 1, "a backlog has no gap");
  StoredRecord& record = missed.records.emplace_back(StoredRecord{head, std::string(body.front).append(body.long_ops)});
  if (head.kind == protocol::RecordKind::levelling) record.head.epoch = state.epoch;
  record.head.kind = protocol::RecordKind::ops;
  missed.bytes += bytes;
  bytes_ += bytes;
}

void Backlog::forget(Slot slot) {
  if (const auto missed = missed_.extract(slot)) bytes_ -= missed.mapped().bytes;
}

void Backlog::give_up(Slot slot) {
  forget(slot);
  is_recording_[slot] = false;
}

void Backlog::set_bytes_max(size_t bytes) {
  bytes_max_ = bytes;
  while (bytes_ > bytes_max_) give_up(missed_.rbegin()->first);
}

bool Backlog::continues(Slot slot, protocol::SlotPosition from) const {
  if (from == position(slot)) return true;
  const auto found = missed_.find(slot);
  if (found == missed_.end()) return false;
  const Missed& missed = found->second;
  if (from.sequence <= missed.base.sequence) return from == missed.base;
  const uint64_t index = from.sequence - missed.base.sequence - 1;
  return index < missed.records.size() && protocol::position_of(missed.records[index].head) == from;
}

std::span<const StoredRecord> Backlog::after(Slot slot, protocol::SlotPosition from) const {
  if (from.sequence == slots_[slot].applied) return {};
  const Missed& missed = missed_.at(slot);
  return std::span(missed.records).subspan(from.sequence - missed.base.sequence);
}

}  // namespace chainring::node
