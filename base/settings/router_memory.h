// The memory of a router that shares its machine or its process with a node [inside-has-budget].
//
// Thread-safety: pure functions. Units: bytes.
#pragma once

#include "base/settings/memory_budget.h"

namespace chainring {

// The percentage of `system_bytes` for each of so many routers. They divide kRoutersShare, but each gets at least what
// its workers need to work. REQUIRES: routers > 0.
[[nodiscard]] int64_t share_of_each_router(int64_t system_bytes, int64_t routers, int64_t workers);
// The budget of a router inside a node. REQUIRES: limit > 0.
[[nodiscard]] MemoryBudget inner_router_budget(int64_t limit);

}  // namespace chainring
