// The memory of a router that shares its machine or its process with a node [inside-has-budget].
//
// If the memory-shares of a node and the router inside it add up to more than 100, the router gets about an eighth,
// which comes from the node's buffers and not from its data. Both budgets are strict with every `maxmemory`
// [auto-fits]. The node's budget also covers the code and the unassigned reserve. The last file descriptors go only to
// connections at the node's port, so that its peers can still link.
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
