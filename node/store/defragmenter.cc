#include "node/store/defragmenter.h"

#include <algorithm>

#include "base/settings/memory_budget.h"
#include "engine/keyspace/small_blocks.h"
#include "node/store/held_keys.h"

namespace chainring::node {
namespace {

constexpr uint64_t kSparseParts = 16;
constexpr uint64_t kSparseBytesMin = 1 << 20;
constexpr Micros kMeasureInterval = 100 * kMicrosPerMilli;
// Large values can free several budgets of pages between two measurements, so the turnover is read more often.
constexpr Micros kGlanceInterval = kMicrosPerMilli;
constexpr uint64_t kAskAfterBytes = 8 << 20;
constexpr Micros kAskInterval = 3 * kMicrosPerSecond;
// A step takes about a quarter of a millisecond, and so about a third of a processor.
constexpr size_t kRepackedKeysPerStep = 1000;
constexpr Micros kStepInterval = kMicrosPerMilli / 2;
constexpr uint32_t kWaitedStepsMax = 2000;
constexpr Micros kFirstPause = kMicrosPerSecond, kPauseMax = 600 * kMicrosPerSecond;
// Between two batches of a move there may be a map without any change. An operator may also pause a move for long.
constexpr Micros kBatchGapMax = kMicrosPerSecond / 2, kBatchTimeMax = 60 * kMicrosPerSecond;

}  // namespace

void Defragmenter::set(bool moves, uint64_t free_bytes_max) {
  moves_ = moves;
  free_bytes_max_ = free_bytes_max;
  if (!moves) slot_ = kSlotCount;
}

void Defragmenter::follow_table(bool slots_move, Micros now) {
  move_ends_at_ = slots_move ? now + kBatchTimeMax : std::min(move_ends_at_, now + kBatchGapMax);
}

uint64_t Defragmenter::tolerated_bytes(Micros now) {
  const uint64_t data = database_->memory_bytes();
  most_data_bytes_ = now < move_ends_at_ ? std::max(most_data_bytes_, data) : data;
  return std::max(most_data_bytes_ / kSparseParts, kSparseBytesMin) + (most_data_bytes_ - data);
}

void Defragmenter::work(Allocator& allocator, Micros now) {
  if (!database_) return;
  if (is_running() && now >= work_at_) {
    work_at_ = now + kStepInterval;
    step(allocator);
    if (!is_running()) {
      least_sparse_bytes_ = UINT64_MAX;
      measure_at_ = now;
      ask_from_ = 0;
      work_at_ = now + pause_;
    }
  }
  if (now < glance_at_ && now < measure_at_) return;
  glance_at_ = free_bytes_max_ < MemoryBudget::kUnlimited ? now + kGlanceInterval : kNever;
  if (now < measure_at_ && allocator.turnover() - asked_turnover_ <= free_bytes_max_) return;
  measure_at_ = now + kMeasureInterval;
  measure(allocator, now);
}

void Defragmenter::measure(Allocator& allocator, Micros now) {
  // Asking makes the allocator merge all its statistics, which would be most of the work of a quiet node.
  const uint64_t turnover = allocator.turnover();
  if (turnover >= ask_from_ || now >= ask_at_ || unused_.in_free_pages > free_bytes_max_) {
    ask_from_ = turnover + std::min(kAskAfterBytes, free_bytes_max_);
    asked_turnover_ = turnover;
    ask_at_ = now + kAskInterval;
    unused_ = allocator.unused();
    if (unused_.in_free_pages > free_bytes_max_) allocator.purge(false);
  }
  sparse_bytes_ = unused_.in_sparse_pages + engine::unused_block_bytes();
  const uint64_t tolerated = tolerated_bytes(now);
  if (is_running()) return;
  least_sparse_bytes_ = std::min(least_sparse_bytes_, sparse_bytes_);
  const bool has_grown = sparse_bytes_ - least_sparse_bytes_ > tolerated;
  if (!moves_ || sparse_bytes_ <= tolerated || (!has_grown && now < work_at_)) return;
  pause_ = has_grown ? kFirstPause : std::clamp(2 * pause_, kFirstPause, kPauseMax);
  work_at_ = now;
  slot_ = 0;
  cursor_ = {};
}

// A suspended command holds pointers into its slot. That slot may have all keys, so the pass waits for it. A slot that
// stays busy is left for the next pass.
void Defragmenter::step(Allocator& allocator) {
  const engine::HeldKeys held = keys_held_by(locks_);
  for (size_t done = 0; is_running() && done < kRepackedKeysPerStep; ++done) {
    const auto slot = static_cast<Slot>(slot_);
    const bool is_in_use = busy_.contains(slot);
    if (is_in_use && ++waited_steps_ < kWaitedStepsMax) return;
    waited_steps_ = 0;
    if (!is_in_use) done += database_->repack(slot, cursor_, kRepackedKeysPerStep - done, allocator, held);
    if (!is_in_use && cursor_.db < engine::kDatabaseCount) continue;
    ++slot_;
    cursor_.db = 0;
    cursor_.position = 0;
  }
}

}  // namespace chainring::node
