// Finds the nodes whose maxmemory is too low for their keys, or too high for their cgroup.
//
// **[kept-shown]** The status, the dashboard and the metrics show the bytes of the keys that `evict-only` does not
// name. From 80 % of a member's `maxmemory` on, they are a problem. `chainring top` lists their kinds, so that an
// operator can find a cache that the setting has left out.
//
// Thread-safety: a pure function over the caller's values.
#pragma once

#include "coordinator/report/findings.h"
#include "coordinator/status/status.h"

namespace chainring::coordinator {

void find_memory_problems(const RingState& ring, const StatusFacts& facts, Findings& found);

}  // namespace chainring::coordinator
