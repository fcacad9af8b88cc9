// Makes a node's resident memory follow its data.
//
// **[resident-follows]** A node moves entries out of sparsely used pages in the background. It returns free pages to
// the operating system within five seconds.
//
// When memory in sparse pages has grown by a sixteenth of the data, a pass over all slots moves entries out of these
// pages, in short steps. A pass cannot free everything, such as the gaps between the elements of large values. If much
// is left, the pass is repeated after a second, and then after pauses that double up to ten minutes.
//
// **[one-pass-per-move]** Slots that move away leave gaps in all pages, and the next slots would undo the work of a
// pass. So these gaps wait for the end of the move. They were data before, so resident memory does not grow by that. A
// pass starts earlier if resident memory grows, or if the move stops for a minute.
//
// Thread-safety: none; one owner. What the constructor takes is not owned and outlives it. Units: bytes.
#pragma once

#include "base/world/allocator.h"
#include "node/execution/slot_set.h"
#include "node/keys/transaction_locks.h"
#include "node/store/committer.h"

namespace chainring::node {

class Defragmenter {
 public:
  Defragmenter(DatabaseRef database, const TransactionLocks& locks, const BusySlots& busy)
      : database_(database), locks_(locks), busy_(busy) {}

  // `moves` is the setting activedefrag. Free pages beyond `free_bytes_max` go back to the system at once.
  void set(bool moves, uint64_t free_bytes_max);
  // Call it with each new cluster map. A move counts as over when its map has not changed for a minute.
  void follow_table(bool slots_move, Micros now);
  // Call it once in a turn, and again at next_work(). REQUIRES: no slot is being saved or loaded.
  void work(Allocator& allocator, Micros now);
  [[nodiscard]] Micros next_work() const { return is_running() ? work_at_ : kNever; }

  [[nodiscard]] bool is_running() const { return slot_ < kSlotCount; }
  [[nodiscard]] uint64_t sparse_bytes() const { return sparse_bytes_; }  // at most a few seconds old

 private:
  void measure(Allocator& allocator, Micros now);
  [[nodiscard]] uint64_t tolerated_bytes(Micros now);
  void step(Allocator& allocator);

  DatabaseRef database_;
  const TransactionLocks& locks_;
  const BusySlots& busy_;
  bool moves_ = true;
  uint64_t free_bytes_max_ = UINT64_MAX;
  Allocator::Unused unused_;
  uint64_t asked_turnover_ = 0;  // when unused_ was read
  uint64_t ask_from_ = 0;        // the turnover at which unused_ is outdated
  Micros ask_at_ = 0;            // and the time
  uint64_t sparse_bytes_ = 0;
  uint64_t least_sparse_bytes_ = 0;  // since the last pass
  uint32_t slot_ = kSlotCount;       // at which the pass stands
  engine::CopyCursor cursor_;
  uint32_t waited_steps_ = 0;  // in a row, for that slot
  Micros move_ends_at_ = 0;
  uint64_t most_data_bytes_ = 0;  // since the move began
  Micros measure_at_ = 0;
  Micros glance_at_ = 0;
  Micros work_at_ = 0;  // the next step, or the earliest repetition of a pass
  Micros pause_ = 0;    // before that repetition
};

}  // namespace chainring::node
