// The memory of a router that shares its machine or its process with a node [inside-has-budget].
//
// Thread-safety: pure functions. Units: bytes.
#pragma once

#include "base/settings/memory_budget.h"

namespace chainring {

// The least percentage of `system_bytes` with which a router of so many workers can work.
[[nodiscard]] int64_t router_share_min(int64_t system_bytes, int64_t workers);
// The budget of a router inside a node. REQUIRES: limit > 0.
[[nodiscard]] MemoryBudget inner_router_budget(int64_t limit);

}  // namespace chainring
