#include "node/chain/backlog.h"

#include <algorithm>

namespace chainring::node {
namespace {

// Whether the chain has gone on without this member, although no move has planned that.
bool has_dropped_out(MemberId id, const protocol::TableRange& before, const protocol::TableRange& now) {
  const bool has_moved_out = !before.goal.empty() && !ring::contains(before.goal, id);
  return !has_moved_out && !ring::contains(now.chain, id);
}

}  // namespace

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
        if (id != self && has_dropped_out(id, *old, range)) has_grown |= away_.insert(id).second;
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

// The next process of a node with a log is another member, and may come at any time. So it is awaited for as long as
// the chain stays shorter than it was.
void Backlog::await_restarts(const std::vector<protocol::TableRange>& before, const ring::Table& table, MemberId self) {
  for (const protocol::TableRange& range : table.message().ranges) {
    if (!protocol::lacks_copies(range, table.message().copies) || !ring::contains(range.chain, self)) continue;
    auto old = std::ranges::lower_bound(before, range.first, {}, &protocol::TableRange::last);
    for (; old != before.end() && old->first <= range.last; ++old) {
      for (const MemberId id : old->chain) {
        const auto writer = writers_.find(id);
        if (writer == writers_.end() || old->chain.size() <= range.chain.size() || !has_dropped_out(id, *old, range))
          continue;
        is_needed_ = true;
        has_seen_crash_ |= writer->second != protocol::MemberState::leaving;
        for (uint32_t slot = std::max(old->first, range.first); slot <= std::min(old->last, range.last); ++slot) {
          former_sizes_[slot] = std::max(former_sizes_[slot], static_cast<uint8_t>(old->chain.size()));
          is_awaited_[slot] = false;  // so that a backlog that was given up begins again
        }
      }
    }
  }
  writers_.clear();
  for (const protocol::LogStatus& log : table.message().logs) {
    const protocol::TableMember* const member = table.member(log.member);
    if (member != nullptr && log.state != protocol::LogState::off) writers_[log.member] = member->state;
  }
}

void Backlog::follow(const std::vector<protocol::TableRange>& before, const ring::Table& table, MemberId self) {
  const bool has_grown = update_away(before, table, self);
  await_restarts(before, table, self);
  const auto is_source = [&](const protocol::TableRange& range) {
    return !range.goal.empty() && !range.chain.empty() && range.chain.back() == self;
  };
  if (!is_needed_ && away_.empty() && std::ranges::none_of(table.message().ranges, is_source)) return;
  is_needed_ = true;
  for (const protocol::TableRange& range : table.message().ranges) {
    const bool is_short = protocol::lacks_copies(range, table.message().copies);
    const bool is_any_away = std::ranges::any_of(away_, [&](MemberId id) { return !ring::contains(range.chain, id); });
    const bool has_learners = is_source(range);
    for (uint32_t number = range.first; number <= range.last; ++number) {
      const auto slot = static_cast<Slot>(number);
      if (!is_short || range.chain.size() >= former_sizes_[slot]) former_sizes_[slot] = 0;
      const bool is_awaited = is_short && (is_any_away || former_sizes_[slot] != 0);
      const bool interrupts_learners = has_learners && range.epoch > slots_[slot].epoch;
      const bool begins = (is_awaited && (has_grown || !is_awaited_[slot])) || interrupts_learners;
      is_awaited_[slot] = is_awaited;
      is_wanted_[slot] = is_awaited || has_learners;
      if (begins && !is_recording_[slot]) begin(slot);
      if (!is_wanted_[slot] && is_recording_[slot]) give_up(slot);
    }
  }
  is_needed_ = is_wanted_.any();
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
  if (body.size() > bytes_max_) return give_up(head.slot);
  const SlotState& state = slots_[head.slot];
  RecordStretch& missed = missed_[head.slot].records;
  if (missed.empty()) missed = RecordStretch(state.position_at(head.sequence - 1));
  protocol::RecordHead as_made = head;
  if (head.kind == protocol::RecordKind::levelling) as_made.epoch = state.epoch;
  as_made.kind = protocol::RecordKind::ops;
  bytes_ -= missed.bytes();
  missed.push_back(as_made, body);
  bytes_ += missed.bytes();
  while (bytes_ > bytes_max_) shrink(head.slot);
}

void Backlog::add_earlier(Slot slot, RecordStretch earlier) {
  const auto found = missed_.find(slot);
  const protocol::SlotPosition first = found == missed_.end() ? position(slot) : found->second.records.base();
  if (!is_wanted_[slot] || !earlier.passes(first)) return;
  earlier.end_at(first);
  if (bytes_ + earlier.bytes() > bytes_max_) return;
  is_recording_[slot] = true;
  if (earlier.empty()) return;
  bytes_ += earlier.bytes();
  if (found != missed_.end()) earlier.append(std::move(found->second.records));
  missed_[slot].records = std::move(earlier);
  release(slot, first.sequence);
}

void Backlog::release(Slot slot, Sequence through) {
  const auto found = missed_.find(slot);
  if (found != missed_.end()) found->second.spare_through = std::max(found->second.spare_through, through);
}

// [backlog-slides]
void Backlog::shrink(Slot slot) {
  Missed& missed = missed_.at(slot);
  const size_t before = missed.records.bytes();
  if (!missed.records.drop_oldest(missed.spare_through)) return give_up(slot);
  bytes_ -= before - missed.records.bytes();
}

void Backlog::forget(Slot slot) {
  if (const auto missed = missed_.extract(slot)) bytes_ -= missed.mapped().records.bytes();
}

void Backlog::give_up(Slot slot) {
  forget(slot);
  is_recording_[slot] = false;
}

void Backlog::set_bytes_max(size_t bytes) {
  bytes_max_ = bytes;
  while (bytes_ > bytes_max_) shrink(missed_.rbegin()->first);
}

bool Backlog::continues(Slot slot, protocol::SlotPosition from) const {
  if (from == position(slot)) return true;
  const auto found = missed_.find(slot);
  return found != missed_.end() && found->second.records.passes(from);
}

void Backlog::for_each_after(Slot slot, protocol::SlotPosition from, const RecordStretch::Visit& visit) const {
  if (from.sequence != slots_[slot].applied) missed_.at(slot).records.for_each_after(from.sequence, visit);
}

}  // namespace chainring::node
