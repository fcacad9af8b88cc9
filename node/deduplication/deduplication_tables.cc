#include "node/deduplication/deduplication_tables.h"

#include <algorithm>

#include "base/bytes.h"

namespace chainring::node {

template <class Change>
void DeduplicationTables::change(Slot slot, Change&& change) {
  SlotDeduplication& table = tables_[slot];
  bytes_ -= table.bytes();
  const size_t before = table.answer_bytes();
  if (before >= SlotDeduplication::kCountedBytesMin) count_long(table, false);
  change(table);
  const size_t after = table.answer_bytes();
  if (after >= SlotDeduplication::kCountedBytesMin) count_long(table, true);
  answer_bytes_ += after - before;
  if (after > kShortReplyBytesMax && !is_to_review_[slot]) plan_review(slot);
  bytes_ += table.bytes();
  if (!has_due_[slot] && table.senders() != 0) schedule(slot);
}

[[gnu::noinline]] void DeduplicationTables::schedule(Slot slot) {
  has_due_[slot] = true;
  due_.emplace(tables_[slot].first_silent_at(), slot);
}

[[gnu::noinline]] void DeduplicationTables::plan_review(Slot slot) {
  is_to_review_[slot] = true;
  to_review_.push_back(slot);
  review_at_ = std::min(review_at_, now_ + kReviewEvery);
}

void DeduplicationTables::review(const std::function<bool(Slot, Incarnation, Micros)>& may_retry) {
  std::erase_if(to_review_, [&](Slot slot) {
    bool keeps_any = false;
    change(slot, [&](SlotDeduplication& table) {
      keeps_any = table.review([&](Incarnation sender, Micros wrote_at) { return may_retry(slot, sender, wrote_at); });
    });
    is_to_review_[slot] = keeps_any;
    return !keeps_any;
  });
  reviewed_bytes_ = answer_bytes_;
  review_at_ = to_review_.empty() ? kNever : now_ + kReviewEvery;
}

void DeduplicationTables::forget_answered(Slot slot, Incarnation sender, uint64_t answered_below) {
  change(slot, [&](SlotDeduplication& table) { table.forget_answered(sender, answered_below); });
  reviewed_bytes_ = std::min(reviewed_bytes_, answer_bytes_);
}

void DeduplicationTables::set_maxmemory(uint64_t bytes) {
  constexpr uint64_t kAnswerParts = 8, kAnswerBytesMin = uint64_t{8} << 20;
  room_ = bytes == 0 ? kLongBytesMax : std::clamp(bytes / kAnswerParts, kAnswerBytesMin, kLongBytesMax);
}

bool DeduplicationTables::has_room_for_read(Slot slot, size_t reply_bytes) {
  constexpr size_t kLongReadBytesMax = size_t{4} << 20;  // of all slots
  constexpr size_t kReadBytesMax = size_t{512} << 10;    // of one reply
  if (reply_bytes > kReadBytesMax || tables_[slot].bytes() + reply_bytes > SlotDeduplication::kRoomBytes) return false;
  return reply_bytes < SlotDeduplication::kCountedBytesMin || long_bytes_ < kLongReadBytesMax;
}

// A sender within its share never waits for another one, which may be frozen.
bool DeduplicationTables::needs_receipt(Slot slot, Incarnation sender, uint64_t number, uint64_t answered_below,
                                        bool may_reply_long) {
  if (!is_tight(slot)) return false;
  forget_answered(slot, sender, answered_below);
  const SlotDeduplication::Unconfirmed own = tables_[slot].unconfirmed(sender);
  // A receipt covers later writes only after this one [oldest-passes]. But it can cover the earlier ones first.
  if (number < (may_reply_long ? own.first_number : own.last_number)) return false;
  const auto used = used_room_of_.find(sender);
  const bool exceeds_share = is_full() && used != used_room_of_.end() && used->second > room_ / used_room_of_.size();
  const bool fills_slot = tables_[slot].answer_bytes() > SlotDeduplication::kFrameRepliesBytesMax / 10;
  if (own.bytes <= SlotDeduplication::kRoomBytes && !(may_reply_long && (exceeds_share || fills_slot))) return false;
  review_at_ = std::min(review_at_, now_ + kMicrosPerMilli + static_cast<Micros>(to_review_.size()));
  return true;
}

[[gnu::flatten]] void DeduplicationTables::record(const protocol::RecordHead& head, uint64_t number,
                                                  std::string_view reply) {
  if (tables_[head.slot].repeat_answer(head, number, reply, now_)) return;
  record_other(head, number, reply);
}

[[gnu::noinline]] void DeduplicationTables::record_other(const protocol::RecordHead& head, uint64_t number,
                                                         std::string_view reply) {
  change(head.slot, [&](SlotDeduplication& table) {
    table.record(head.sender, number, head.answered_below, head.sequence, reply, now_);
  });
  note_growth(reply);
}

[[gnu::noinline]] void DeduplicationTables::record_earlier(const protocol::RecordHead& head,
                                                           const std::vector<protocol::EarlierAnswer>& earlier) {
  for (const auto& [number, reply] : earlier) {
    number == protocol::kJoinedAnswers ? record_joined(head, reply) : record(head, number, reply);
  }
}

[[gnu::noinline]] void DeduplicationTables::record_joined(const protocol::RecordHead& head, std::string_view joined) {
  const auto answers = decode<std::vector<protocol::JoinedAnswer>>(joined);
  if (!answers) return;
  protocol::RecordHead own = head;
  for (const protocol::JoinedAnswer& answer : *answers) {
    own.sender = answer.sender;
    own.answered_below = answer.answered_below;
    if (answer.sender != 0 && answer.number != 0) record_other(own, answer.number, answer.reply);
  }
}

void DeduplicationTables::note(Slot slot, Incarnation sender, uint64_t number, uint64_t answered_below, Sequence needs,
                               std::string_view reply) {
  change(slot, [&](SlotDeduplication& table) { table.note(sender, number, answered_below, needs, reply, now_); });
  note_growth(reply);
}

[[gnu::noinline]] std::vector<protocol::EarlierAnswer> DeduplicationTables::take_noted(Slot slot, Incarnation sender,
                                                                                       uint64_t answered_below) {
  std::vector<protocol::EarlierAnswer> taken;
  change(slot, [&](SlotDeduplication& table) { taken = table.take_unrecorded(sender, answered_below, now_); });
  return taken;
}

// The sender's next record copies its unrecorded replies, and the link copies that record. Nothing can hold these two
// copies back, so their room is reserved [work-needs-room].
[[gnu::noinline]] void DeduplicationTables::count_long(const SlotDeduplication& table, bool adds) {
  const auto count = [adds](size_t& sum, size_t bytes) { sum = adds ? sum + bytes : sum - bytes; };
  table.for_each_long([&](Incarnation sender, size_t bytes, size_t unrecorded) {
    const size_t room = bytes + 2 * unrecorded;
    size_t& own = used_room_of_[sender];
    count(own, room);
    count(used_room_, room);
    count(long_bytes_, bytes);
    if (own == 0) used_room_of_.erase(sender);
  });
}

void DeduplicationTables::note_growth(std::string_view reply) {
  if (reply.size() <= kShortReplyBytesMax) return;
  // A review of many slots has to be worth more bytes.
  if (answer_bytes_ > reviewed_bytes_ + kReviewAfterBytes + to_review_.size() * sizeof(Answer)) review_at_ = now_;
}

void DeduplicationTables::restore(Slot slot, const std::vector<protocol::SenderRecord>& records, Micros forgotten_for) {
  change(slot, [&](SlotDeduplication& table) { table.restore(records, forgotten_for, now_); });
  if (is_full()) review_at_ = now_;
}

void DeduplicationTables::clear(Slot slot) {
  change(slot, [](SlotDeduplication& table) { table.clear(); });
}

void DeduplicationTables::drop_silent(size_t slots_max) {
  for (size_t done = 0; done < slots_max && next_due() <= now_; ++done) {
    const Slot slot = due_.top().second;
    due_.pop();
    has_due_[slot] = false;
    change(slot, [this](SlotDeduplication& table) { table.drop_silent(now_); });
  }
}

}  // namespace chainring::node
