// The payloads of the frames that members of a chain send each other. See protocol/wire/messages.h.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace chainring::protocol {

enum class RecordKind : uint8_t {
  ops = 0,
  levelling = 1,  // sent again under a promised epoch before that epoch is active [stop-promise]
  // From kGrowthVersion on. It must not be committed before a Synced has covered it [synced-follows].
  unsynced = 2,
};

// All ops of one command on one slot [one-record], and the answer that settles a retry of that command [run-once]. A
// member decodes RecordHead; it passes the rest on as the bytes that it received.
struct RecordHead {
  Slot slot = 0;
  RecordKind kind = RecordKind::ops;
  uint32_t cut = 0;  // the low bits of the head's cut number when it made the record [one-cut]
  Epoch epoch = 0;   // of the chain that carries the record; in levelling, the promised epoch
  Sequence sequence = 0;
  Incarnation sender = 0;  // incarnation of the router whose write it was; 0 for none (expiry)
  uint64_t number = 0;
  uint64_t answered_below = 0;
  // Request::id of the write at the head. The tail answers it, unless this is 0 [tail-answers].
  uint64_t request = 0;
  Millis time = 0;  // wall time of the execution; within a slot it never goes back [head-expires]
  void fields(auto& a) { a(slot, kind, cut, epoch, sequence, sender, number, answered_below, request, time); }
};
// Names the content of a slot by its last record. An epoch has one head and is never used again, so two copies with
// the same position are equal. Sequence numbers alone can repeat [kept-copy].
struct SlotPosition {
  Epoch epoch = 0;  // in which the record was made
  Sequence sequence = 0;
  void fields(auto& a) { a(epoch, sequence); }
  friend bool operator==(const SlotPosition&, const SlotPosition&) = default;
};
[[nodiscard]] inline SlotPosition position_of(const RecordHead& head) { return {head.epoch, head.sequence}; }

// The answer to an earlier write of the same sender that changed nothing and so had no record of its own.
struct EarlierAnswer {
  uint64_t number = 0;
  std::string_view reply;  // empty: not kept, because it was too long
  void fields(auto& a) { a(number, reply); }
};
// The decision of a group answers several writes, of any senders [group-decision]. Its record has an EarlierAnswer
// with this number, which no write has. The reply of that one is an encoded vector of JoinedAnswer.
inline constexpr uint64_t kJoinedAnswers = 0;
struct JoinedAnswer {
  Incarnation sender = 0;
  uint64_t number = 0;
  uint64_t answered_below = 0;
  std::string_view reply;  // empty: not kept, because it was too long
  void fields(auto& a) { a(sender, number, answered_below, reply); }
};
struct Record : RecordHead {
  // Hashes, with the seed of the table, of the keys that the command touched [reply-waits]. None: the whole slot
  // (FLUSHALL).
  std::vector<uint64_t> key_hashes;
  std::vector<EarlierAnswer> earlier;  // answers to writes of the same sender before this one
  std::string_view reply;              // the client's reply, kept for a retry; empty: no client's write, or not kept
  std::string_view ops;                // engine/ops.h
  void fields(auto& a) {
    RecordHead::fields(a);
    a(key_hashes, earlier, reply, ops);
  }
};
// A batch. Its records belong to chains in which the sender has the same position [batch-acks].
struct Records {
  std::vector<Record> records;
  uint64_t number = 0;  // ascends at the sender; with 0, the receiver acknowledges each slot instead of the batch
  void fields(auto& a) { a(number, records); }
};

struct AckItem {
  Slot slot = 0;
  Epoch epoch = 0;
  Sequence committed = 0;  // all members from the sender to the tail have applied this record and all before it
  bool memory_pressure =
      false;  // the sender, or a member after it in the slot's chain, is near its memory limit [memory-backpressure]
  std::vector<Sequence> unanswered =
      {};                  // records whose writes the tail could not answer, so the head does [head-owes]
  uint32_t waited_us = 0;  // since the last of these records was committed
  void fields(auto& a) { a(slot, epoch, committed, memory_pressure, unanswered, waited_us); }
};
// All members from the sender to the tails have applied all records of this batch [batch-acks].
struct BatchAck {
  uint64_t number = 0;
  uint32_t waited_us = 0;  // since the last of its records was committed
  void fields(auto& a) { a(number, waited_us); }
};
// The receiver handles the items first, in their order, because they name the writes that the tail has not answered.
struct Ack {
  std::vector<AckItem> items;
  uint64_t shared_revision =
      0;  // Shared::revision, as the sender knows it: by which maxmemory it speaks [shared-settings]
  std::vector<BatchAck> batches = {};
  void fields(auto& a) { a(items, shared_revision, batches); }
};

// Asks the predecessor to send this slot's records again, from `expected` on.
struct Gap {
  Slot slot = 0;
  Epoch epoch = 0;
  Sequence expected = 0;
  void fields(auto& a) { a(slot, epoch, expected); }
};

// The records of a slot up to this one.
struct RecordsThrough {
  Slot slot = 0;
  Epoch epoch = 0;
  Sequence sequence = 0;
  void fields(auto& a) { a(slot, epoch, sequence); }
};
// Somebody waits for these records to be committed: the receiver sends their acknowledgements at once [lazy-acks].
struct AckWanted {
  std::vector<RecordsThrough> items;
  void fields(auto& a) { a(items); }
};
// No disk from the head to the sender holds these records back any more [synced-follows].
struct Synced {
  std::vector<RecordsThrough> items;
  void fields(auto& a) { a(items); }
};

// A learner asks the slots' tail for copies. It sends this when it has applied the table that makes it a learner, and
// every heartbeat interval while it is one.
struct LearnRun {
  Slot first = 0;
  Slot last = 0;
  Epoch epoch = 0;         // of the chain whose tail is asked
  TableVersion since = 0;  // version of the table that made it a learner; when it grows, the copy begins anew; 0: the
                           // learner has no room, has dropped its copy, and will ask again
  void fields(auto& a) { a(first, last, epoch, since); }
};
struct KeptSlot {
  Slot slot = 0;
  SlotPosition position;
  void fields(auto& a) { a(slot, position); }
};
struct Learn {
  std::vector<LearnRun> runs;
  // Those of these slots of which the learner has a copy already; ascending.
  std::vector<KeptSlot> kept = {};
  void fields(auto& a) { a(runs, kept); }
};

// Takes the place of a copy when the tail's backlog continues what the learner has kept [missed-records]. The records
// after `after` follow up to the end of the frame, each with the epoch in which it was made.
struct CatchUp {
  Slot slot = 0;
  Epoch epoch = 0;  // of the chain whose tail sends it
  uint64_t stream = 0;
  SlotPosition after;
  bool unused = false;  // wire version 35 has this byte
  void fields(auto& a) { a(slot, epoch, stream, after, unused); }
};

// The copy of a slot, from its tail to a learner [copy-stream]: parts 0, 1, 2 ... of a stream, then a CopyEnd. Each
// part is followed by ops that recreate keys as they were when the part was sent. Part 0 begins the slot anew: the
// learner drops all that it holds of the slot.
struct CopyPart {
  // A part of this stream is followed by a dictionary for all slots [copied-as-stored].
  static constexpr uint64_t kDictionaryStream = 0;

  Slot slot = 0;
  Epoch epoch = 0;      // of the chain whose tail sends the copy
  uint64_t stream = 0;  // counts up at the sender
  uint64_t part = 0;
  uint32_t keys = 0;  // number of whole keys among the ops
  void fields(auto& a) { a(slot, epoch, stream, part, keys); }
};
// One answer that a member keeps for a sender's write, with the write's record.
struct SenderAnswer {
  uint64_t number = 0;
  Sequence sequence = 0;
  std::string reply;  // empty: not kept
  void fields(auto& a) { a(number, sequence, reply); }
};
struct SenderRecord {  // what settles writes that come twice [run-once]
  Incarnation sender = 0;
  uint64_t answered_below = 0;
  Micros silent_us = 0;  // time since its last record
  std::vector<SenderAnswer> answers;
  void fields(auto& a) { a(sender, answered_below, silent_us, answers); }
};
// What a copy of a slot has beside its keys. Files of slots have it, too, so its bytes stay as they are.
struct SlotSummary {
  Sequence sequence = 0;
  Millis time = 0;  // time of the slot's last execution [head-expires]
  std::vector<SenderRecord> senders;
  Micros forgotten_us = 0;  // for this long from now, a sender that is not in `senders` may still have written before
  void fields(auto& a) { a(sequence, time, senders, forgotten_us); }
};

// Ends a copy: the learner now holds the slot as of record `sequence`, and the records after it follow.
// It also ends a catch-up. Its `part` is 0 then.
struct CopyEnd {
  Slot slot = 0;
  Epoch epoch = 0;
  uint64_t stream = 0;
  uint64_t part = 0;
  SlotSummary summary;
  Epoch written_in = 0;  // SlotPosition::epoch
  void fields(auto& a) { a(slot, epoch, stream, part, summary, written_in); }
};

// A member asks a router which replies it still has to remember in these slots [replies-forgotten].
struct ReceiptWanted {
  std::vector<Slot> slots;
  void fields(auto& a) { a(slots); }
};
struct Receipt {
  struct OfSlot {
    Slot slot = 0;
    uint64_t answered_below = 0;  // as in a Request
    void fields(auto& a) { a(slot, answered_below); }
  };
  Millis request_timeout_ms = 0;  // of the router
  std::vector<OfSlot> slots = {};
  void fields(auto& a) { a(request_timeout_ms, slots); }
};

}  // namespace chainring::protocol
