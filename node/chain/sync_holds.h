// The records that must not be committed yet, because they wait for the disk of this member or of a member before it
// [sync-in-parallel, synced-follows].
//
// Pure. Thread-safety: none; one owner. Memory: none until a record is held, and then 1 MiB, and 24 bytes for each
// record that waits for this member's disk.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "base/fifo.h"
#include "node/chain/chain_log.h"

namespace chainring::node {

class SyncHolds {
 public:
  [[nodiscard]] bool is_in_use() const { return !slots_.empty(); }
  [[nodiscard]] bool any(Slot slot) const { return is_in_use() && (any_here(slot) || slots_[slot].before.any()); }
  [[nodiscard]] bool any_here(Slot slot) const { return is_in_use() && slots_[slot].here.any(); }
  // The last record that no hold keeps from being committed. `applied` is that of the slot.
  [[nodiscard]] Sequence free_through(Slot slot, Sequence applied) const {
    return is_in_use() ? slots_[slot].here.limit(slots_[slot].before.limit(applied)) : applied;
  }
  // Whether free_through() has risen to this record since the last call.
  [[nodiscard]] bool take_rise(Slot slot, Sequence free) { return std::exchange(slots_[slot].told, free) < free; }

  // ---- the disk of this member. Positions are those of its log.

  void hold_here(Slot slot, Sequence record, uint64_t position);
  // The position for which the oldest record waits; 0 for none.
  [[nodiscard]] uint64_t awaited() const { return waiting_.empty() ? 0 : waiting_[0].position; }
  // Releases the records up to this position, unless they lack a disk. Returns the slots of the released ones, each
  // once. Lifetime: until the next call.
  [[nodiscard]] const std::vector<Slot>& release_here(uint64_t position, const ChainLog& log);

  // ---- the disks of the members before it

  void hold_for_predecessor(Slot slot, Sequence record) { use(slot).before.add(record); }
  void release_for_predecessor(Slot slot, Sequence through) { use(slot).before.release(through); }
  // The slot has a new epoch, in which all its records are committed.
  void forget_predecessor(Slot slot) {
    if (is_in_use()) slots_[slot].before = {};
  }

  // The slot is dropped, so its sequence numbers may be used again.
  void forget(Slot slot);

 private:
  struct Hold {
    Sequence held = 0;
    Sequence released = 0;

    [[nodiscard]] bool any() const { return held > released; }
    [[nodiscard]] Sequence limit(Sequence record) const { return any() ? std::min(released, record) : record; }
    void add(Sequence record) {
      if (!any()) release(record - 1);
      held = record;
    }
    void release(Sequence through) { released = std::max(released, through); }
  };
  struct OfSlot {
    Hold here;
    Hold before;
    Sequence told = 0;
    Sequence due = 0;    // the last record that has left waiting_
    uint32_t drops = 0;  // how often the slot was forgotten
  };
  struct Waiting {
    Slot slot = 0;
    uint32_t drops = 0;
    Sequence record = 0;
    uint64_t position = 0;
  };

  [[nodiscard]] OfSlot& use(Slot slot) {
    if (!is_in_use()) slots_.resize(kSlotCount);
    return slots_[slot];
  }

  std::vector<OfSlot> slots_;
  Fifo<Waiting> waiting_;
  std::vector<Slot> due_;  // the slots whose OfSlot::due is not released
  std::vector<Slot> released_;
};

}  // namespace chainring::node
