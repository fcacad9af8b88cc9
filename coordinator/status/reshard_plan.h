// Computes what a change of the ring would move, for RING PLAN.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <string>

#include "base/result.h"
#include "coordinator/state/entries.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

// As JSON (docs/status.md): the copies of slots that have to be made if `change` were applied now, and the slots that
// each member would have. Without `change`: what is left to move after the requests so far. The error says why `change`
// is refused.
[[nodiscard]] Result<std::string> plan_json(const RingState& ring, const ReshardEntry* change);

}  // namespace chainring::coordinator
