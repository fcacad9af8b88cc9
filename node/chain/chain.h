// Chain replication at one node (docs/design/chains.md; van Renesse and Schneider, OSDI 2004).
//
// Each slot is stored by a chain of nodes. The head turns each write into a record, and every member applies the record
// and passes it on [one-record]. The record is committed when the tail has applied it, and no member's disk holds it
// back [sync-in-parallel]. Acknowledgements travel back up the chain, and release the replies that wait for the record
// [reply-waits]. A member serves only while it has a lease, which the caller checks [lease-check]. Membership applies
// changes of the cluster map.
//
// The tail replies to a router's write directly [tail-answers]. The head keeps each record until it is acknowledged, so
// that it can reply itself if the tail may not have [head-owes].
//
// Invariant [chain-prefix]: if member i comes before member j in a chain, applied(i) >= applied(j) >= committed.
//
// This class uses no socket and no clock, and reaches the database only through ChainObserver. Cluster maps, records
// and acknowledgements go in, and messages for other nodes and for the coordinators come out.
//
// Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include <array>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/load_ahead.h"
#include "base/result.h"
#include "base/time.h"
#include "node/chain/membership.h"
#include "node/chain/quiet_times.h"
#include "protocol/wire/chain_messages.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/messages.h"

namespace chainring::node {

// Of one record. With this limit a record fits a frame, whatever it carries beside its ops.
inline constexpr size_t kOpsBytesMax = protocol::kRequestBytesMax;

// One executed command that the head replicates, for append().
struct LocalRecord {
  Slot slot = 0;
  Incarnation sender = 0;  // 0 together with number 0: of no sender (expiry)
  uint64_t number = 0;
  uint64_t answered_below = 0;
  uint64_t request = 0;  // that the tail has to answer: its id on the sender's link; 0 for none
  Micros came_at = 0;    // of the request
  Millis time = 0;
  std::span<const uint64_t> key_hashes;   // none: the whole slot
  std::string_view reply;                 // never empty for a numbered write; a long one excludes `value`
  std::string_view ops;                   // kOpsBytesMax at most
  const std::string* joined = nullptr;    // see protocol::kJoinedAnswers; only with a sender
  std::string_view value = {};            // the long end of the ops, if it lies apart; see Chains::takes_value_apart()
  const std::string* messages = nullptr;  // see protocol::kRecordMessages; the caller puts them into the mailboxes
};

class Chains {
 public:
  explicit Chains(ChainObserver& observer) : observer_(observer), slots_(kSlotCount) {}
  // Not owned. Call it before the first record.
  void answer_by(AnswerSink& answers) { applier_.answer_by(answers); }
  void use_log(ChainLog& log) { applier_.use_log(log); }

  // Sets the monotonic time of the turn, which is the time of all calls until the next one. It never goes back.
  void note_time(Micros now) {
    now_ = now;
    senders_.note_time(now);
    acknowledgements_.note_time(now);
  }

  // Sets the cut number under which records are made from now on [one-cut].
  void note_cut(protocol::Cut number) {
    cut_ = static_cast<uint32_t>(number);
    stream().note_cut(number);
  }

  // ---- at the head --------------------------------------------------------------------------------------------------

  // Whether this member is the active head of the slot under an epoch that is not below `epoch`. The caller checks the
  // lease.
  [[nodiscard]] bool heads(Slot slot, Epoch epoch) const;
  // The same for a request that a router has sent under `epoch`. It must not come from before this member became the
  // head: another head may have answered a copy of it without leaving a record [run-once].
  [[nodiscard]] bool takes_request(Slot slot, Epoch epoch) const;
  // The same under that very epoch.
  [[nodiscard]] bool heads_under(Slot slot, Epoch epoch) const { return heads(slot, 0) && slots_[slot].epoch == epoch; }
  [[nodiscard]] Epoch epoch(Slot slot) const { return slots_[slot].epoch; }
  // The slots among `wanted` of which this member is the active head.
  [[nodiscard]] std::vector<protocol::SlotRange> headed(std::span<const protocol::SlotRange> wanted) const;
  // The time of keys for an execution on the slot: no earlier than that of the last one [head-expires].
  [[nodiscard]] Millis execution_time(Slot slot, Millis now) const;
  [[nodiscard]] Millis last_execution(Slot slot) const { return slots_[slot].last_time; }  // of one that left a record

  // Makes one command's ops the slot's next record [one-record]. The database has applied them already. A chain of one
  // member has committed it when this returns, unless its log holds records. REQUIRES: heads(slot, 0).
  Sequence append(const LocalRecord& record);

  // ---- at every member ----------------------------------------------------------------------------------------------

  // The last uncommitted record that touches one of the keys; 0 when all are clean [reply-waits].
  [[nodiscard]] Sequence rests_on(Slot slot, std::span<const uint64_t> key_hashes) const;
  // The sender has got replies to its writes below this number. Returns whether more is known to be committed now: an
  // acknowledgement would have told it later.
  bool learn_answered(Slot slot, Incarnation sender, uint64_t answered_below);
  // For how long the key has had its committed value [quiet-snapshot]. A write whose sender has got the reply does not
  // count, because that sender's read began afterwards. REQUIRES: rests_on() is 0 for the key.
  [[nodiscard]] Micros quiet_time(Slot slot, uint64_t key_hash, Incarnation sender, uint64_t answered_below);
  // Somebody waits until this record is committed [lazy-acks].
  void want_commit(Slot slot, Sequence sequence) { acknowledgements_.want(slot, sequence); }
  // Whether the slot's next record may have a LocalRecord::value. Whoever keeps the ops needs them in one piece.
  [[nodiscard]] bool takes_value_apart(Slot slot) const {
    return applier_.writing_log() == nullptr && !copies_.copies(slot) && !backlog_.records(slot) && !stream().is_on();
  }
  void load_slot(Slot slot) const { load_ahead(&slots_[slot]); }  // the cache line that a read needs
  [[nodiscard]] Sequence committed(Slot slot) const { return slots_[slot].committed; }
  [[nodiscard]] Sequence applied(Slot slot) const { return slots_[slot].applied; }
  // Whether this member is in the slot's chain, or has a complete copy of the slot.
  [[nodiscard]] bool has_whole(Slot slot) const {
    return slots_[slot].member || (slots_[slot].learning && slots_[slot].learning->copied);
  }

  [[nodiscard]] bool has_kept(Slot slot) const { return slots_[slot].kept; }
  [[nodiscard]] const SlotState& state(Slot slot) const { return slots_[slot]; }

  // Handles a frame of member `from` that concerns chains. `from` is kNoMember while the table does not list the peer:
  // then nothing is accepted. An error means that the bytes are malformed. REQUIRES: handles(type).
  [[nodiscard]] Status on_frame(MemberId from, protocol::FrameType type, std::string_view payload);
  [[nodiscard]] static bool handles(protocol::FrameType type);

  // The records that the log has held back up to this position need not wait for it any more. Call it in each turn
  // while the log holds records, because some of them may lack a disk no longer.
  void note_synced(uint64_t position);
  [[nodiscard]] const SyncHolds& holds() const { return applier_.holds(); }

  // The link that this member dials to `member` is up. Sends all records that `member` may have missed, and forgets
  // what it said on the link before.
  void link_up(MemberId member);

  // Copies slots to learners. `room(member)` is the number of bytes that the link to a learner can take. Call it once a
  // turn, before take_messages().
  void copy(const std::function<size_t(MemberId)>& room);

  // The messages of this turn, batched by neighbour.
  [[nodiscard]] std::vector<ChainMessage> take_messages();
  // Whether records or acknowledgements are ready. Copies and requests for them do not count.
  [[nodiscard]] bool has_messages() const { return out_.any() || !freed_.empty() || acknowledgements_.has_messages(); }
  // When take_messages() will have an acknowledgement that waits now; kNever for none.
  [[nodiscard]] Micros next_message_at() const { return acknowledgements_.due(); }

  // Loads what requests or records for these keys are going to touch here and in the database, so that the waits for
  // memory overlap. REQUIRES: engine::kLookedAheadMax at most.
  void look_ahead(std::span<const engine::KeyPlace> keys) const;

  // ---- the parts ----------------------------------------------------------------------------------------------------

  [[nodiscard]] Membership& membership() { return membership_; }
  [[nodiscard]] const Membership& membership() const { return membership_; }
  [[nodiscard]] Learner& learner() { return learner_; }
  [[nodiscard]] const Learner& learner() const { return learner_; }
  [[nodiscard]] DeduplicationTables& senders() { return senders_; }
  [[nodiscard]] const DeduplicationTables& senders() const { return senders_; }
  [[nodiscard]] Acknowledgements& acknowledgements() { return acknowledgements_; }
  [[nodiscard]] const Acknowledgements& acknowledgements() const { return acknowledgements_; }
  [[nodiscard]] QuietTimes& quiet_times() { return quiet_times_; }
  [[nodiscard]] const CopySource& copies() const { return copies_; }
  [[nodiscard]] Mailboxes& mailboxes() { return applier_.mailboxes(); }
  [[nodiscard]] const Mailboxes& mailboxes() const { return applier_.mailboxes(); }
  [[nodiscard]] Backlog& backlog() { return backlog_; }
  [[nodiscard]] const Backlog& backlog() const { return backlog_; }
  [[nodiscard]] StreamBacklog& stream() { return applier_.stream(); }
  [[nodiscard]] const StreamBacklog& stream() const { return applier_.stream(); }
  [[nodiscard]] ChainObserver& content() { return observer_; }  // for copies of slots

  // Ok while every record could be applied [ops-never-fail].
  [[nodiscard]] const Status& broken() const { return applier_.broken(); }
  // Bytes of uncommitted records, for backpressure [memory-backpressure].
  [[nodiscard]] size_t uncommitted_bytes() const { return applier_.pending_bytes(); }
  // Bytes of all slots' deduplication tables [run-once], and of the records that are kept for members and followers.
  [[nodiscard]] size_t remembered_bytes() const {
    return senders_.bytes() + copies_.kept_bytes() + backlog_.bytes() + stream().bytes();
  }

  [[nodiscard]] uint64_t records_sent() const { return out_.records(); }                 // those sent again included
  [[nodiscard]] uint64_t records_applied() const { return applier_.records_applied(); }  // of other members
  [[nodiscard]] size_t batches_in_flight() const { return out_.sent().size(); }

  // The state of a slot, for checkers and INFO.
  struct View {
    Epoch epoch, promised;
    Sequence applied, committed;
    bool member, head, active;
    bool learning = false;
    Epoch newest_came_under = 0;  // the epoch of the newest uncommitted record; 0 when there is none
  };
  [[nodiscard]] View view(Slot slot) const;
  [[nodiscard]] protocol::SlotSummary summary(Slot slot,
                                              size_t reply_bytes_max = 2 * SlotDeduplication::kRoomBytes) const;

 private:
  [[nodiscard]] Status on_records(MemberId from, std::string_view payload);
  [[nodiscard]] Status on_ack(MemberId from, std::string_view payload);
  [[nodiscard]] Status on_ack_wanted(MemberId from, std::string_view payload);
  [[nodiscard]] Status on_synced(MemberId from, std::string_view payload);
  [[nodiscard]] Status on_gap(MemberId from, std::string_view payload);
  [[nodiscard]] Status on_learn(MemberId from, std::string_view payload);
  [[nodiscard]] bool take_records(MemberId from, ByteReader& reader, size_t records);  // false if they are malformed
  void look_ahead_at_records(size_t count) const;
  void look_ahead_at_keys(Slot slot, std::string_view hashes) const;
  void on_record(MemberId from, const protocol::RecordHead& head, const RecordBody& body);
  void on_record_as_learner(MemberId from, const protocol::RecordHead& head, const RecordBody& body);
  void on_levelling(const protocol::RecordHead& head, const RecordBody& body);
  void commit_as_tail(SlotState& state, const protocol::RecordHead& head, const RecordBody& body, BatchId batch);
  void send_to_learners(const SlotState& state, const protocol::RecordHead& head, const RecordBody& body);
  void on_held_record(SlotState& state, protocol::RecordHead head, const RecordBody& body, BatchId batch);
  void follow_holds(Slot slot);
  void send_synced();
  void on_batch_ack(MemberId from, const protocol::BatchAck& ack);
  void commit_to(Slot slot, Sequence sequence, Micros committed_at, std::span<const Sequence> unanswered);
  void settle_write(Slot slot, const RecordQueue::Record& record, bool owed, Micros committed_at);
  void send_again(Slot slot, Sequence from);

  ChainObserver& observer_;
  std::vector<SlotState> slots_;
  DeduplicationTables senders_;
  Backlog backlog_{slots_};
  Applier applier_{observer_, senders_, backlog_};
  Acknowledgements acknowledgements_{slots_};
  CopySource copies_{observer_, backlog_, applier_.mailboxes()};
  Learner learner_{slots_, senders_, applier_};
  Outgoing out_;
  std::vector<Slot> freed_;  // the successors have to hear how far no disk holds these slots back
  QuietTimes quiet_times_;
  Membership membership_{observer_, slots_, senders_, applier_, acknowledgements_, copies_, learner_, out_};
  struct ReadRecord {
    protocol::RecordHead head;
    RecordBody body;
  };
  std::array<ReadRecord, engine::kLookedAheadMax> read_records_;  // scratch memory, as the next one
  std::string reply_length_;                                      // of the record that is being made
  std::string scratch_;
  Micros now_ = 0;
  uint32_t cut_ = 0;
};

inline bool Chains::heads(Slot slot, Epoch epoch) const {
  ASSERT(slot < kSlotCount, "slots are judged where requests enter");
  return slots_[slot].heads() && epoch <= slots_[slot].epoch;
}

inline bool Chains::takes_request(Slot slot, Epoch epoch) const {
  const SlotState& state = slots_[slot];
  return heads(slot, epoch) && (epoch == state.epoch || epoch >= state.heads_since);  // mostly without that cache line
}

inline Chains::View Chains::view(Slot slot) const {
  const SlotState& state = slots_[slot];
  View view{state.epoch,    state.promised,
            state.applied,  state.committed,
            state.member,   state.member && state.predecessor == kNoMember,
            state.active(), state.learning != nullptr};
  if (!state.pending.empty()) view.newest_came_under = state.pending.last().head.epoch;
  return view;
}

inline Millis Chains::execution_time(Slot slot, Millis now) const { return no_earlier(slots_[slot].last_time, now); }

}  // namespace chainring::node
