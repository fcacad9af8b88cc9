// What a member tells the members before it: which records are committed [chain-prefix], which writes the tail could
// not answer [head-owes], and whether it is short of memory [memory-backpressure].
//
// An acknowledgement waits for kWait and then for the next turn, up to kWaitMax, so that one message serves many
// records. Were kWait the end, each turn would wait for it: under load a short wait costs more processor time than the
// message. An acknowledgement does not wait when somebody needs it [lazy-acks].
//
// Pure: times are of the turn. Thread-safety: none; one owner. The slots are not owned and outlive it.
#pragma once

#include <map>
#include <vector>

#include "node/chain/memory_pressure.h"
#include "node/chain/outgoing.h"

namespace chainring::node {

class Acknowledgements {
 public:
  static constexpr Micros kWait = 5 * kMicrosPerMilli;
  static constexpr Micros kWaitMax = 2 * kWait;

  explicit Acknowledgements(std::vector<SlotState>& slots) : slots_(slots) {}

  // See Chains::note_time().
  void note_time(Micros now) { now_ = now; }

  // ---- what there is to tell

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

  // When send() has to be called because of an acknowledgement; kNever for none.
  [[nodiscard]] Micros due() const { return due_.empty() ? kNever : at_once_ ? -kNever : first_at_ + kWaitMax; }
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

  void send_wanted(Outgoing& out);

  std::vector<SlotState>& slots_;
  Micros now_ = 0;
  std::vector<Slot> wanted_;
  std::vector<Due> due_;
  Micros first_at_ = 0;  // when the first of them was added
  bool at_once_ = false;
  std::map<Slot, std::vector<Sequence>> unanswered_;
  MemoryPressure pressure_;
  bool near_limit_ = false;
  uint64_t revision_ = 0;
};

}  // namespace chainring::node
