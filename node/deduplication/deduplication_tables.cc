#include "node/deduplication/deduplication_tables.h"

#include "base/bytes.h"

namespace chainring::node {

template <class Change>
void DeduplicationTables::change(Slot slot, Change&& change) {
  SlotDeduplication& table = tables_[slot];
  bytes_ -= table.bytes();
  change(table);
  bytes_ += table.bytes();
  if (!has_due_[slot] && table.senders() != 0) schedule(slot);
}

[[gnu::noinline]] void DeduplicationTables::schedule(Slot slot) {
  has_due_[slot] = true;
  due_.emplace(tables_[slot].first_silent_at(), slot);
}

bool DeduplicationTables::has_room_for_read(Slot slot, size_t reply_bytes) {
  constexpr size_t kLongReadBytesMax = size_t{4} << 20;  // of all slots
  if (tables_[slot].bytes() + reply_bytes > SlotDeduplication::kRepliesBytesMax / 2) return false;
  if (reply_bytes < LongReplies::kLongFrom) return true;
  limit_long_replies({});
  return long_replies_.bytes() < kLongReadBytesMax;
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
  limit_long_replies({head.slot, head.sender, number, SlotDeduplication::kept(reply).size()});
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
  limit_long_replies({slot, sender, number, SlotDeduplication::kept(reply).size()});
}

void DeduplicationTables::limit_long_replies(const LongReplies::Reply& added) {
  const auto is_known = [this](const LongReplies::Reply& reply) {
    return tables_[reply.slot].keeps_reply(reply.sender, reply.number);
  };
  const auto forget = [this](const LongReplies::Reply& reply) {
    change(reply.slot, [&](SlotDeduplication& table) { table.forget_reply(reply.sender, reply.number); });
  };
  long_replies_.add(added, is_known, forget);
}

void DeduplicationTables::restore(Slot slot, const std::vector<protocol::SenderRecord>& records, Micros forgotten_for) {
  change(slot, [&](SlotDeduplication& table) { table.restore(records, forgotten_for, now_); });
  for (const protocol::SenderRecord& sender : records) {
    for (const protocol::SenderAnswer& answer : sender.answers) {
      limit_long_replies({slot, sender.sender, answer.number, answer.reply.size()});
    }
  }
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
