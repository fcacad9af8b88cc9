// What a member knows of one slot's chain. A write touches the first part of it, so that is kept together.
//
// Thread-safety: plain values.
#pragma once

#include <algorithm>
#include <memory>
#include <vector>

#include "base/load_ahead.h"
#include "node/chain/record_queue.h"

namespace chainring::node {

// A slot that is being copied to this member [copy-stream].
struct Learning {
  MemberId source = kNoMember;  // the tail; kNoMember: a file
  Epoch epoch = 0;              // of its chain
  TableVersion since = 0;       // the table that made this member a learner
  uint64_t stream = 0;
  uint64_t next_part = 0;
  bool copied = false;       // the copy is complete, and this member follows the tail
  bool was_copied = false;   // the copy is complete, but may have to catch up [copies-outlast-barriers]
  bool starts_over = false;  // the source has continued a copy that this member no longer has
};

// SlotState::left_in of a copy that comes from the log of an earlier process, until it has caught up [own-disk-first].
inline constexpr Epoch kLeftByPredecessor = UINT64_MAX;

struct alignas(64) SlotState {
  Epoch epoch = 0;     // in force, as of the table applied
  Epoch promised = 0;  // >= epoch; the slot is active while they are equal
  Sequence applied = 0;
  Sequence committed = 0;
  Sequence whole_slot = 0;           // last record that touches every key
  Millis last_time = 0;              // of the last record
  MemberId predecessor = kNoMember;  // for a learner: its source
  MemberId successor = kNoMember;
  MemberId head = kNoMember;
  uint8_t position = 0;  // of this member in the chain; the head has 0
  bool member = false;
  bool gap_requested = false;
  bool dropped_early_record = false;  // a record of an epoch that is not active here yet was dropped
  RecordQueue pending;                // acknowledged() + 1 .. applied

  Sequence ack_wanted = 0;             // the last record for which somebody waits [lazy-acks]; 0 for none
  uint32_t ack_place = 0;              // in the list of Acknowledgements, from 1; 0 when none is due
  uint64_t promise_lease = 0;          // the number of the lease in which the promise was made
  Epoch heads_since = 0;               // this member has headed the slot since that epoch, without another head
  std::unique_ptr<Learning> learning;  // while this member is a learner of the slot

  protocol::SlotPosition began;  // all later records were made in `epoch`
  // While this member is to return to the chain: the last epoch in which its copy was up to date. Otherwise 0.
  Epoch left_in = 0;
  bool kept = false;  // it is to return, and has a complete copy, which may be outdated [kept-copy]

  // REQUIRES: sequence >= began.sequence.
  [[nodiscard]] protocol::SlotPosition position_at(Sequence sequence) const {
    return sequence > began.sequence ? protocol::SlotPosition{epoch, sequence} : began;
  }
  [[nodiscard]] protocol::SlotPosition last_position() const { return position_at(applied); }
  // A loaded copy without a position of its own takes the sealed epoch for one. Copies on other nodes may do the same,
  // so that position names its content only when it has joined the chain [logged-positions].
  [[nodiscard]] bool has_position() const { return !is_loaded() || began.epoch != learning->epoch; }
  [[nodiscard]] bool is_loaded() const { return learning && learning->source == kNoMember; }
  // Whether this member is not in the chain, and has a complete copy, which may be outdated.
  [[nodiscard]] bool has_copy() const { return kept || (learning && learning->was_copied); }
  void enter(Epoch next) {
    if (next <= epoch) return;
    began = last_position();
    epoch = next;
  }

  // Up to this record, all that the members behind this one know is known here. `committed` may be ahead of it, when a
  // router's request has told so (Chains::learn_answered).
  [[nodiscard]] Sequence acknowledged() const {
    return pending.empty() ? committed : pending.first()->head.sequence - 1;
  }
  [[nodiscard]] bool active() const { return member && epoch != 0 && promised == epoch; }
  [[nodiscard]] bool heads() const { return active() && predecessor == kNoMember; }
  [[nodiscard]] bool tail() const { return active() && successor == kNoMember; }
  // Whether this member is a learner that accepts what its source sends.
  [[nodiscard]] bool follows() const { return learning && promised <= learning->epoch; }
  // Whether an acknowledgement that `from` has sent under that epoch commits records.
  [[nodiscard]] bool takes_acks(MemberId from, Epoch under) const {
    return active() && under == epoch && from == successor;
  }
  // Whether this member sends acknowledgements for the slot.
  [[nodiscard]] bool acknowledges() const {
    return predecessor != kNoMember && (learning ? learning->copied : active());
  }
};

// Where many slots are touched one after the other, each is a cache miss. So the next few are loaded at once, with what
// their first records say. Call it before each item; `slot_of(i)` is the slot of item i of `count`.
template <class SlotOf>
void load_slots_ahead(const std::vector<SlotState>& slots, size_t i, size_t count, const SlotOf& slot_of) {
  constexpr size_t kAtOnce = 16;
  if (i % kAtOnce != 0) return;
  const size_t end = std::min(count, i + kAtOnce);
  for (size_t k = i; k < end; ++k) {
    if (slot_of(k) < slots.size()) load_whole(slots[slot_of(k)]);
  }
  for (size_t k = i; k < end; ++k) {
    if (slot_of(k) < slots.size() && !slots[slot_of(k)].pending.empty()) {
      load_whole(*slots[slot_of(k)].pending.first());
    }
  }
}

}  // namespace chainring::node
