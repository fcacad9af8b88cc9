#include "node/chain/sync_holds.h"

namespace chainring::node {

[[gnu::noinline]] void SyncHolds::hold_here(Slot slot, Sequence record, uint64_t position) {
  OfSlot& holds = use(slot);
  holds.here.add(record);
  waiting_.push_back({slot, holds.drops, record, position});
}

// A record that lacks a disk needs no further sync here. The log that ends that lack has synced all that it had, and
// holds all later records back by itself.
const std::vector<Slot>& SyncHolds::release_here(uint64_t position, const ChainLog& log) {
  for (; !waiting_.empty() && waiting_.front().position <= position; waiting_.pop_front()) {
    const Waiting& oldest = waiting_.front();
    OfSlot& holds = slots_[oldest.slot];
    if (oldest.drops != holds.drops) continue;
    if (std::exchange(holds.due, oldest.record) == 0) due_.push_back(oldest.slot);
  }
  released_.clear();
  std::erase_if(due_, [&](Slot slot) {
    OfSlot& holds = slots_[slot];
    if (holds.due == 0) return true;
    if (log.lacks_disk(slot)) return false;
    holds.here.release(std::exchange(holds.due, 0));
    released_.push_back(slot);
    return true;
  });
  return released_;
}

void SyncHolds::forget(Slot slot) {
  if (is_in_use()) slots_[slot] = {.here = {}, .before = {}, .drops = slots_[slot].drops + 1};
}

}  // namespace chainring::node
