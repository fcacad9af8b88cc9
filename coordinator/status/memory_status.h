// Finds the nodes whose maxmemory is too low for their keys, or too high for their cgroup.
//
// Thread-safety: a pure function over the caller's values.
#pragma once

#include "coordinator/report/findings.h"
#include "coordinator/status/status.h"

namespace chainring::coordinator {

void find_memory_problems(const RingState& ring, const StatusFacts& facts, Findings& found);

}  // namespace chainring::coordinator
