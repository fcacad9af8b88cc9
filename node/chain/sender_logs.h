// The sender logs of all slots [run-once], and the limit on the memory of long replies in them.
//
// Times are of the turn. Thread-safety: none; one owner. Ownership: owns the logs.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "engine/table/hash_table.h"
#include "node/chain/long_replies.h"
#include "node/chain/sender_log.h"
#include "protocol/wire/chain_messages.h"

namespace chainring::node {

class SenderLogs {
 public:
  SenderLogs() : logs_(kSlotCount) {}

  // See Chains::note_time().
  void note_time(Micros now) { now_ = now; }

  [[nodiscard]] const SenderLog& of(Slot slot) const { return logs_[slot]; }
  [[nodiscard]] SenderLog::Found find(Slot slot, Incarnation sender, uint64_t number, SenderLog::Sent sent) const {
    return logs_[slot].find(sender, number, sent, now_);
  }

  // Load what the calls for a slot are going to read: its log, and a while later what that holds of senders.
  void load_log(Slot slot) const { engine::load_ahead(&logs_[slot]); }
  void load_senders(Slot slot) const { logs_[slot].load_ahead(); }

  // Remembers the answer to a write that the record carries: its own, or an earlier one's.
  void record(const protocol::RecordHead& head, uint64_t number, std::string_view reply);
  // Remembers the reply of a numbered write that ran and changed nothing, in case the write is sent again. The reply
  // may be sent when record `needs` is committed.
  void note(Slot slot, Incarnation sender, uint64_t number, uint64_t answered_below, Sequence needs,
            std::string_view reply);
  // See SenderLog::take_unrecorded().
  [[nodiscard]] std::vector<protocol::EarlierAnswer> take_unrecorded(Slot slot, Incarnation sender,
                                                                     uint64_t answered_below) {
    return logs_[slot].take_unrecorded(sender, answered_below, now_);
  }

  // With a copy of the slot.
  [[nodiscard]] std::vector<protocol::SenderRecord> records(Slot slot) const { return logs_[slot].records(now_); }
  [[nodiscard]] Micros forgotten_for(Slot slot) const { return logs_[slot].forgotten_for(now_); }
  void restore(Slot slot, const std::vector<protocol::SenderRecord>& records, Micros forgotten_for);
  void clear(Slot slot);

  // Forgets silent senders (SenderLog::kSenderSilence) in the next `slots_max` slots. Later calls go on behind them.
  void drop_silent(size_t slots_max);
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  // Changes the slot's log, and keeps bytes_ up to date.
  template <class Change>
  void change(Slot slot, Change&& change);
  void limit_long_replies(const LongReplies::Reply& added);

  std::vector<SenderLog> logs_;
  size_t bytes_ = 0;
  LongReplies long_replies_;
  Slot next_swept_ = 0;  // where drop_silent() goes on
  Micros now_ = 0;
};

}  // namespace chainring::node
