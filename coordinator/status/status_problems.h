// What is wrong in a cluster and what an operator does next, for RING STATUS.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <vector>

#include "coordinator/state/ring_state.h"
#include "coordinator/status/status.h"

namespace chainring::coordinator {

using StatusProblem = StatusReport::Problem;

// The most urgent one first.
[[nodiscard]] std::vector<StatusProblem> find_problems(const RingState& ring, const StatusFacts& facts);

}  // namespace chainring::coordinator
