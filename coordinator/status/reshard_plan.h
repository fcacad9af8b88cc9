// Computes what a change of the ring would move, for RING PLAN, and whether it fits into memory.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <functional>
#include <string>

#include "base/result.h"
#include "coordinator/ring/spreading.h"
#include "coordinator/ring/target_planner.h"
#include "coordinator/state/entries/ring_entries.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

// Spreader::forecast(), for a state after a change.
using SpreadingForecast = std::function<Spreading(const RingState&, const TargetPlanner&)>;

// As JSON (docs/status.md): the copies of slots that have to be made if `change` were applied now, and the slots and
// memory that each member would have. Without `change`: what is left to move after the requests so far. The error says
// why the state refuses `change`. A change that does not fit still has a plan, and so does the addition of a node that
// has not registered.
[[nodiscard]] Result<std::string> plan_json(const RingState& ring, const ReshardEntry* change,
                                            const TargetPlanner& targets, const SpreadingForecast& spreading = {});

// Refuses a change after which more memory would be lacking than without it [fits-then-moves]. All other requests pass,
// also those that the state refuses.
[[nodiscard]] Status check_fit(const RingState& ring, const ReshardEntry& change, const TargetPlanner& targets,
                               const SpreadingForecast& spreading = {});

}  // namespace chainring::coordinator
