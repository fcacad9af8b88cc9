// What a member tells the members before it: which records are committed [chain-prefix], which writes the tail could
// not answer [head-owes], and whether it is short of memory [memory-backpressure].
//
// **[batch-acks]** A batch of records is acknowledged as a whole, by its number. A single slot is acknowledged when
// somebody waits for it, when there is more to say about it, or when its batch was split. A batch is split when the
// member drops one of its records, or when the cluster map changes before all are committed. So a slow chain never
// delays a reply in another chain. A batch has only records of chains in which its sender has the same position. Its
// acknowledgement therefore depends only on batches further down their chains, and no circle of batches can wait for
// itself.
//
// An acknowledgement waits for kWait and then for the next turn, up to kWait more, so that one message serves many
// records. Were kWait the end, each turn would wait for it: under load a short wait costs more processor time than the
// message. An acknowledgement does not wait when somebody needs it [lazy-acks].
//
// In a large cluster a member has many predecessors. It then waits kWait for each one that is owed an acknowledgement,
// up to kPredecessorsMax, so that it sends no more of them than in a small cluster. That holds only until the records
// take kSmallBytesMax, because the predecessors keep them meanwhile.
//
// Pure: times are of the turn. Thread-safety: none; one owner. The slots are not owned and outlive it.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "node/chain/memory_pressure.h"
#include "node/chain/outgoing.h"

namespace chainring::node {

class Acknowledgements {
 public:
  static constexpr Micros kWait = 5 * kMicrosPerMilli;
  static constexpr size_t kPredecessorsMax = 8;
  static constexpr size_t kSmallBytesMax = size_t{256} << 10;

  explicit Acknowledgements(std::vector<SlotState>& slots) : slots_(slots) {}

  // See Chains::note_time().
  void note_time(Micros now) { now_ = now; }

  // ---- what there is to tell

  // The records of a batch are handled between begin_batch() and end_batch(). add_to_batch() is called for each that
  // this member has applied as the next record of an active chain. If that was not so for all `records`, the batch is
  // split, because its acknowledgement would also cover the others.
  void begin_batch(MemberId from, uint64_t number, size_t records, size_t bytes);
  [[nodiscard]] BatchId add_to_batch(Slot slot) {
    reading_->slots.push_back(slot);
    ++reading_->uncommitted;
    return received_.newest();
  }
  void end_batch(size_t records);
  // A record that came in this batch was committed at `committed_at`.
  void committed(Slot slot, BatchId batch, Micros committed_at);
  // From now on, the records of all batches that are not wholly committed are acknowledged slot by slot. Call it before
  // chains change: a record that leaves its chain would hold up the others of its batch for ever.
  void split_batches();

  // Records of the slot were committed at `committed_at`, or something else has changed.
  void add(Slot slot, Micros committed_at);
  void add_at_once(Slot slot) {
    add(slot, now_);
    at_once_ = true;
  }
  // The tail could not answer the write of this record.
  void add_unanswered(Slot slot, Sequence record);

  // Somebody waits until this record is committed: the members behind this one are asked to acknowledge it at once.
  void want(Slot slot, Sequence record);

  [[nodiscard]] bool has_messages() const {
    return !wanted_.empty() || (any_due() && (at_once_ || now_ >= waits_until()));
  }
  // When send() has to be called because of an acknowledgement; kNever for none.
  [[nodiscard]] Micros due() const { return !any_due() ? kNever : at_once_ ? -kNever : waits_until() + kWait; }
  // Call it behind the turn's records, which it may ask about.
  void send(Outgoing& out);

  // ---- memory [memory-backpressure]

  // Sets whether this member is near its memory limit. The predecessors are told of a change at once, even when no
  // record is to be acknowledged: their slots may be idle.
  void set_near_limit(bool near_limit);
  [[nodiscard]] bool near_limit() const { return near_limit_; }
  // Whether a member behind this one in the slot's chain is near its memory limit, as the successor last said under the
  // present epoch. Learners do not count. A learner without memory gives up its copy (Learner::set_room()), so the head
  // need not refuse writes for it.
  [[nodiscard]] bool pressure_behind(Slot slot) const { return pressure_.any(slot, slots_[slot].epoch); }
  [[nodiscard]] bool reports_pressure(Slot slot) const { return near_limit_ || pressure_behind(slot); }

  // `revision`: protocol::Ack::shared_revision.
  void on_pressure_report(MemberId from, const protocol::AckItem& item, uint64_t revision);
  // maxmemory may have changed with this revision of what all processes share. What was said under an earlier one does
  // not count any more, and is said again where it still holds. So when all know of the change, no head refuses writes
  // because of the old limit [shared-settings].
  void note_revision(uint64_t revision);
  // The slot has a new epoch.
  void forget_before(Slot slot, Epoch epoch) { pressure_.forget_before(slot, epoch); }
  // The link to `member` is new. A report counts until it is taken back, so it has to be said again.
  void forget_reports_of(MemberId member);
  void repeat_reports_to(MemberId member);

 private:
  struct Due {
    Slot slot = 0;
    Micros committed_at = 0;
  };

  struct DueBatch {
    MemberId to = kNoMember;
    uint64_t number = 0;
    Micros committed_at = 0;
  };

  [[nodiscard]] bool any_due() const { return !due_.empty() || !due_batches_.empty(); }
  [[nodiscard]] Micros waits_until() const {
    const size_t waits = received_bytes_ > kSmallBytesMax ? 1 : std::max<size_t>(owed_.size(), 1);
    return first_at_ + static_cast<Micros>(waits) * kWait;
  }
  void count_down(BatchId id, ReceivedBatches::Batch& batch);
  void make_due(BatchId id, const ReceivedBatches::Batch& batch);
  void split(BatchId id);
  void send_wanted(Outgoing& out);

  std::vector<SlotState>& slots_;
  Micros now_ = 0;
  std::vector<Slot> wanted_;
  ReceivedBatches received_;
  ReceivedBatches::Batch* reading_ = nullptr;  // between begin_batch() and end_batch()
  std::vector<Due> due_;
  std::vector<DueBatch> due_batches_;
  Micros first_at_ = 0;         // when the first of them was added
  std::vector<MemberId> owed_;  // the receivers of due_batches_, up to kPredecessorsMax
  size_t received_bytes_ = 0;   // of records, since the last acknowledgements left
  bool at_once_ = false;
  std::vector<std::pair<MemberId, protocol::AckItem>> unanswered_;  // with their receivers
  MemoryPressure pressure_;
  bool near_limit_ = false;
  uint64_t revision_ = 0;
};

}  // namespace chainring::node
