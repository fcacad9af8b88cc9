// Keeps the free pages of a router's or a coordinator's allocator within its memory budget [auto-fits]. Large buffers
// would otherwise stay resident for seconds after their use, and the next ones would come on top of them.
//
// Thread-safety: none; one owner.
#pragma once

#include "base/settings/memory_budget.h"
#include "base/time.h"
#include "base/world/allocator.h"

namespace chainring {

class FreePages {
 public:
  // Call it in every turn. An idle process needs no call, because it frees nothing. `allocator` may be nullptr.
  void limit(Allocator* allocator, const MemoryBudget& budget, Micros now) {
    if (allocator == nullptr || budget.free_pages == MemoryBudget::kUnlimited || now < measure_at_) return;
    measure_at_ = now + kMeasureInterval;
    if (allocator->unused().in_free_pages > static_cast<uint64_t>(budget.free_pages)) allocator->purge(false);
  }

 private:
  static constexpr Micros kMeasureInterval = 10 * kMicrosPerMilli;

  Micros measure_at_ = 0;
};

}  // namespace chainring
