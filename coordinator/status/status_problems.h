// What is wrong in a cluster and what an operator does next, for RING STATUS.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "coordinator/state/ring_state.h"
#include "coordinator/status/status.h"

namespace chainring::coordinator {

struct StatusProblem {
  std::string_view kind;  // for programs; docs/status.md lists the kinds
  std::string what;       // one sentence without its full stop, as `next`
  std::string next;       // the next step
};

// The most urgent one first.
[[nodiscard]] std::vector<StatusProblem> find_problems(const RingState& ring, const StatusFacts& facts);

}  // namespace chainring::coordinator
