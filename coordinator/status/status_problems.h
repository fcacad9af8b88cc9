// What is wrong in a cluster and what an operator does next, for RING STATUS and the metrics.
//
// **[no-log-shown]** The status warns while no node writes a log and some keys may not be evicted.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include "coordinator/state/ring_state.h"
#include "coordinator/status/status.h"

namespace chainring::coordinator {

// Runs all checks.
[[nodiscard]] Findings find_problems(const RingState& ring, const StatusFacts& facts);

}  // namespace chainring::coordinator
