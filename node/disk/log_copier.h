// Keeps track of which slots the append-only log has, and copies slots into it while they are served [log-passes]. A
// pass copies at least one byte for each byte of records, so it ends under any load. A node that was asked to stop
// begins no pass, so its log keeps the slots that it hands over.
//
// The *first copy* of a slot makes it logged: from its end on, the slot's records are written. A pass copies all logged
// slots once more. A record that comes during such a copy is written twice, as itself and as a part of the copy.
//
// Pure. Thread-safety: none; one owner. The chains and the writer are not owned and outlive it. REQUIRES for all calls:
// the writer is open.
#pragma once

#include <bitset>
#include <deque>
#include <map>

#include "node/chain/chain.h"
#include "node/disk/log_writer.h"

namespace chainring::node {

class LogCopier {
 public:
  // Where a first copy has ended.
  struct End {
    LogPosition position = 0;  // or the later one of require_sync()
    uint64_t marks = 0;        // the number of marks before it
  };

  LogCopier(Chains& chains, LogWriter& writer)
      : chains_(chains), writer_(writer), first_ends_(kSlotCount), copy_bytes_(kSlotCount) {}

  // The node has the whole slot. It gets a first copy, unless it is logged or about to be.
  void add(Slot slot);
  // The slot was just loaded from an earlier log, which becomes its first copy [log-inherits]. That copy has `bytes`,
  // and its records are from before so many `marks`.
  void inherit(Slot slot, const LogInheritance& from, uint64_t bytes, uint64_t marks);
  void remove(Slot slot);
  // The node keeps the slot, but its chain has gone on since this time of keys [kept-copy]. add() ends that.
  void outdate(Slot slot, Millis since);
  [[nodiscard]] bool is_outdated(Slot slot) const { return outdated_since_.contains(slot); }
  // The node may join the slot's chain only when all that was written so far is synced.
  void require_sync(Slot slot) { first_ends_[slot].position = writer_.position(); }
  void write_record(const protocol::RecordHead& head, const RecordBody& body, uint64_t age) {
    if (is_logged_[head.slot]) append_record_item(writer_.items(), head, body, age, epochs_of(head));
    if (is_open_[head.slot]) update_copy(head.slot, body.ops);
  }
  // REQUIRES: may_begin_pass().
  void begin_pass();
  // Copies about `bytes_max` bytes, or less when the remaining slots are busy. Returns how many.
  size_t copy(size_t bytes_max, uint64_t marks);

  [[nodiscard]] bool takes_records(Slot slot) const { return is_logged_[slot] || is_open_[slot]; }
  [[nodiscard]] bool has_work() const { return first_copies_left_ + pass_copies_left_ > 0; }
  [[nodiscard]] bool lacks_slots() const { return first_copies_left_ > 0; }
  [[nodiscard]] bool is_in_pass() const { return pass_copies_left_ > 0; }
  [[nodiscard]] bool may_begin_pass() const { return open_.empty() && !is_in_pass(); }
  [[nodiscard]] bool has_ended_a_copy() const { return has_ended_a_copy_; }
  // Returns nullptr when the slot is not logged.
  [[nodiscard]] const End* first_end(Slot slot) const { return is_logged_[slot] ? &first_ends_[slot] : nullptr; }
  // The size of the latest copies of all logged slots.
  [[nodiscard]] uint64_t base_bytes() const { return base_bytes_; }

 private:
  struct OpenCopy {
    engine::CopyCursor cursor;
    uint64_t bytes = 0;
  };

  [[nodiscard]] RecordEpochs epochs_of(const protocol::RecordHead& head) const {
    const SlotState& state = chains_.state(head.slot);
    return {head.kind == protocol::RecordKind::levelling ? state.epoch : head.epoch,
            state.position_at(head.sequence - 1).epoch};
  }
  void write_position(Slot slot);
  void end_copy(Slot slot, uint64_t bytes, uint64_t marks);
  void update_copy(Slot slot, std::string_view ops);
  [[nodiscard]] bool copy_piece(Slot slot, uint64_t marks);
  void end_work_on(Slot slot);

  Chains& chains_;
  LogWriter& writer_;
  std::bitset<kSlotCount> is_logged_;
  std::bitset<kSlotCount> has_position_;  // an item after its latest copy states it
  std::bitset<kSlotCount> is_due_;        // it waits for a copy, or is being copied
  std::bitset<kSlotCount> is_open_;       // it is in open_
  std::deque<Slot> due_;                  // may also have slots that are due no more
  std::map<Slot, OpenCopy> open_;
  std::map<Slot, Millis> outdated_since_;
  size_t first_copies_left_ = 0;
  size_t pass_copies_left_ = 0;
  std::vector<End> first_ends_;
  std::vector<uint64_t> copy_bytes_;  // of each slot's latest copy
  uint64_t base_bytes_ = 0;
  bool has_ended_a_copy_ = false;
  engine::SentDictionaries dictionaries_;
  uint64_t dictionaries_file_ = 0;  // the number of the file that has them
  std::string ops_;                 // scratch memory
};

}  // namespace chainring::node
