// Applies the records of other members, and keeps those that are not acknowledged yet.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <string_view>

#include "node/chain/backlog.h"
#include "node/chain/chain_log.h"
#include "node/chain/chain_observer.h"
#include "node/chain/mailboxes.h"
#include "node/chain/record.h"
#include "node/chain/slot_state.h"
#include "node/chain/stream_backlog.h"
#include "node/chain/sync_holds.h"
#include "node/deduplication/deduplication_tables.h"

namespace chainring::node {

class Applier {
 public:
  Applier(ChainObserver& observer, DeduplicationTables& senders, Backlog& backlog)
      : observer_(observer), senders_(senders), backlog_(backlog) {}

  // Applies the slot's next record: its ops, the answers and messages in it, and its time. Returns false when the ops
  // cannot be applied [ops-never-fail]: then this member is broken(). REQUIRES: head.sequence == state.applied + 1.
  [[nodiscard]] bool apply(SlotState& state, const protocol::RecordHead& head, const RecordBody& body);
  // Applies a part of a copy, in the same way.
  [[nodiscard]] bool apply_copy(Slot slot, std::string_view ops);
  [[nodiscard]] Status add_dictionary(MemberId source, std::string_view content) {
    return observer_.add_dictionary(source, content);
  }

  // Keeps the record that was applied last until it is committed.
  RecordQueue::Record& keep(SlotState& state, const protocol::RecordHead& head, BodyParts body);
  void forget_first(SlotState& state);  // REQUIRES: !state.pending.empty()
  void forget_pending(SlotState& state) {
    while (!state.pending.empty()) forget_first(state);
  }
  // Who sends the answers that records carry. Not owned.
  void answer_by(AnswerSink& answers) { answers_ = &answers; }
  [[nodiscard]] AnswerSink& answers() { return *answers_; }
  // These two give the answer of a record that is kept. See AnswerSink.
  void answer_as_head(const RecordQueue::Record& record, bool committed);
  [[nodiscard]] bool answer_as_tail(const RecordQueue::Record& record, MemberId head);

  [[nodiscard]] Backlog& backlog() { return backlog_; }
  [[nodiscard]] StreamBacklog& stream() { return stream_; }
  [[nodiscard]] const StreamBacklog& stream() const { return stream_; }
  [[nodiscard]] Mailboxes& mailboxes() { return mailboxes_; }
  [[nodiscard]] const Mailboxes& mailboxes() const { return mailboxes_; }

  // The node's append-only log. Not owned.
  void use_log(ChainLog& log) { log_ = &log; }
  [[nodiscard]] const ChainLog* log() const { return log_; }  // nullptr for none
  [[nodiscard]] ChainLog* writing_log() const { return log_ != nullptr && log_->is_writing() ? log_ : nullptr; }
  // The database has just applied this record.
  void log_record(const protocol::RecordHead& head, const RecordBody& body) {
    if (log_ == nullptr) return;
    if (log_->is_writing()) log_->applied(head, body);
    if (log_->holds_records()) holds_.hold_here(head.slot, head.sequence, log_->position_to_sync());
  }
  [[nodiscard]] SyncHolds& holds() { return holds_; }
  [[nodiscard]] const SyncHolds& holds() const { return holds_; }
  // Deletes the keys of a slot that has left this member, or is about to be copied anew. See ChainObserver::dropped().
  void drop(Slot slot, bool outlived);

  // Ok while every record could be applied.
  [[nodiscard]] const Status& broken() const { return broken_; }
  // The memory of all records that are kept, with all offered memory that their long ops keep alive.
  [[nodiscard]] size_t pending_bytes() const { return pending_bytes_; }
  [[nodiscard]] uint64_t records_applied() const { return applied_; }  // since the start

 private:
  [[nodiscard]] bool apply_with_extras(SlotState& state, const protocol::RecordHead& head, const RecordBody& body);
  [[nodiscard]] bool apply_changes(SlotState& state, const protocol::RecordHead& head, const RecordBody& body,
                                   std::string_view stamp = {});
  void add_share(const OfferedMemory& memory);
  void remove_share(const OfferedMemory& memory);

  ChainObserver& observer_;
  DeduplicationTables& senders_;
  Backlog& backlog_;
  AnswerSink* answers_ = nullptr;
  ChainLog* log_ = nullptr;
  SyncHolds holds_;
  StreamBacklog stream_;
  Status broken_;
  size_t pending_bytes_ = 0;
  boost::unordered_flat_map<const OfferedMemory*, size_t> shares_;  // how many kept records have their ops there
  uint64_t applied_ = 0;
  Mailboxes mailboxes_;
};

}  // namespace chainring::node
