// The deduplication tables of all slots [run-once], and the room for their replies [replies-kept].
//
// The room is full when a slot keeps 4 MiB for one router or 90 MiB in all, or when the node keeps 1/8 of maxmemory (at
// least 8 MiB, at most kLongBytesMax). Writes that can return stored data then wait, in the last case only those of
// routers with more than an equal share. Other writes wait only beyond SlotDeduplication::kAnswersMax. A write that is
// older than all kept replies passes, because no receipt can cover them before it. So does a write with a short reply
// that is older than any one of them. A reply that no record has carried yet counts three times for the node, because
// the record and the link will each need a copy of it.
//
// Times are of the turn. Thread-safety: none; one owner. Ownership: owns the tables.
#pragma once

#include <bitset>
#include <functional>
#include <queue>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>
#include "node/deduplication/slot_deduplication.h"

namespace chainring::node {

class DeduplicationTables {
 public:
  // A review is due after this time, or as soon as the answers have grown by about so many bytes.
  static constexpr Micros kReviewEvery = kMicrosPerSecond;
  static constexpr size_t kReviewAfterBytes = size_t{256} << 10;
  // The room for the long replies of all slots, unless maxmemory is small.
  static constexpr size_t kLongBytesMax = size_t{128} << 20;

  DeduplicationTables() : tables_(kSlotCount) {}

  // See Chains::note_time().
  void note_time(Micros now) { now_ = now; }

  // The room for long replies is a part of it. 0: there is no maxmemory.
  void set_maxmemory(uint64_t bytes);

  [[nodiscard]] const SlotDeduplication& of(Slot slot) const { return tables_[slot]; }
  [[nodiscard]] SlotDeduplication::Found find(Slot slot, Incarnation sender, uint64_t number,
                                              SlotDeduplication::Sent sent) const {
    return tables_[slot].find(sender, number, sent, now_);
  }

  // Load what the calls for a slot are going to read: its table, and a while later what that holds of senders.
  void load_table(Slot slot) const { load_whole(tables_[slot]); }
  void load_senders(Slot slot) const { tables_[slot].load_senders(); }

  // Remembers the answer to a write that the record carries: its own, or an earlier one's.
  void record(const protocol::RecordHead& head, uint64_t number, std::string_view reply);
  // The same for all answers that it carries. REQUIRES: it has a sender.
  void record_all(const protocol::RecordHead& head, const std::vector<protocol::EarlierAnswer>& earlier,
                  std::string_view reply) {
    if (!earlier.empty()) record_earlier(head, earlier);
    record(head, head.number, reply);
  }
  // The same for the other members of a group, as protocol::kJoinedAnswers has them [group-decision].
  void record_joined(const protocol::RecordHead& head, std::string_view joined);
  // Remembers the reply of a numbered write that ran and changed nothing, in case the write is sent again. The reply
  // may be sent when record `needs` is committed.
  void note(Slot slot, Incarnation sender, uint64_t number, uint64_t answered_below, Sequence needs,
            std::string_view reply);
  // Whether the reply of a read can be remembered with little memory, and without crowding out others [numbered-reads].
  [[nodiscard]] bool has_room_for_read(Slot slot, size_t reply_bytes);
  // Whether a write that has not run has to wait until its sender confirms earlier replies. A review is then due soon.
  [[nodiscard]] bool needs_receipt(Slot slot, Incarnation sender, uint64_t number, uint64_t answered_below,
                                   bool may_reply_long);
  // A quick check. If it is false, so is needs_receipt().
  [[nodiscard]] bool is_tight(Slot slot) const {
    return tables_[slot].bytes() > SlotDeduplication::kRoomBytes || is_full();
  }
  [[nodiscard]] bool is_full() const { return used_room_ > room_; }
  // See SlotDeduplication::take_unrecorded().
  [[nodiscard]] std::vector<protocol::EarlierAnswer> take_unrecorded(Slot slot, Incarnation sender,
                                                                     uint64_t answered_below) {
    if (!tables_[slot].has_unrecorded(sender)) return {};
    return take_noted(slot, sender, answered_below);
  }

  // With a copy of the slot.
  [[nodiscard]] std::vector<protocol::SenderRecord> records(
      Slot slot, size_t room = SlotDeduplication::kFrameRepliesBytesMax) const {
    return tables_[slot].records(now_, room);
  }
  [[nodiscard]] Micros forgotten_for(Slot slot) const { return tables_[slot].forgotten_for(now_); }
  void restore(Slot slot, const std::vector<protocol::SenderRecord>& records, Micros forgotten_for);
  void clear(Slot slot);

  // These two do what SlotDeduplication says [replies-forgotten]. A review visits only slots that have something to
  // free. REQUIRES: `may_retry` does not change the tables.
  void forget_answered(Slot slot, Incarnation sender, uint64_t answered_below);
  void review(const std::function<bool(Slot, Incarnation, Micros wrote_at)>& may_retry);
  [[nodiscard]] Micros next_review() const { return review_at_; }  // kNever if there is nothing to free
  // The part of bytes() that replies and their queues take.
  [[nodiscard]] size_t answer_bytes() const { return answer_bytes_; }

  // Forgets silent senders (SlotDeduplication::kSenderSilence) in up to `slots_max` of the slots that are due. A slot
  // is due when its oldest sender would be silent unless it had written again.
  void drop_silent(size_t slots_max);
  [[nodiscard]] Micros next_due() const { return due_.empty() ? kNever : due_.top().first; }
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  using Due = std::pair<Micros, Slot>;

  // Changes the slot's table, and keeps bytes_ and due_ up to date.
  template <class Change>
  void change(Slot slot, Change&& change);
  void record_earlier(const protocol::RecordHead& head, const std::vector<protocol::EarlierAnswer>& earlier);
  void record_other(const protocol::RecordHead& head, uint64_t number, std::string_view reply);
  std::vector<protocol::EarlierAnswer> take_noted(Slot slot, Incarnation sender, uint64_t answered_below);
  void schedule(Slot slot);
  void plan_review(Slot slot);
  void count_long(const SlotDeduplication& table, bool adds);
  void note_growth(std::string_view reply);

  std::vector<SlotDeduplication> tables_;
  size_t bytes_ = 0;
  size_t answer_bytes_ = 0;
  size_t long_bytes_ = 0;                                        // see SlotDeduplication::for_each_long()
  boost::unordered_flat_map<Incarnation, size_t> used_room_of_;  // bytes; see count_long()
  size_t used_room_ = 0;                                         // their sum
  size_t room_ = kLongBytesMax;
  size_t reviewed_bytes_ = 0;  // answer_bytes_ after the last review, or after a later receipt if that is less
  std::vector<Slot> to_review_;
  std::bitset<kSlotCount> is_to_review_;
  Micros review_at_ = kNever;
  std::priority_queue<Due, std::vector<Due>, std::greater<>> due_;  // each slot with a sender is in it once
  std::bitset<kSlotCount> has_due_;
  Micros now_ = 0;
};

}  // namespace chainring::node
