// What the leader does for a cluster without sharding [one-slot]. It spreads the keys when the ring grows, and leaves
// the role of their head where it is until then (docs/design/ring-changes.md).
//
// Thread-safety: pure functions of the replicated state, so a new leader continues where the last one has stopped.
#pragma once

#include <optional>

#include "coordinator/ring/candidates.h"

namespace chainring::coordinator {

// Whether the change in progress adds a member or lowers `copies`, and leaves more running members than a chain has.
[[nodiscard]] bool outgrows_one_chain(const RingState& ring, const WorkerCounts& workers);

// Whether the change in progress has to wait until the keys are spread over the slots [growth-spreads].
[[nodiscard]] bool awaits_spreading(const RingState& ring, const WorkerCounts& workers);

// The present target with the present head of all keys, if that differs from the target's [one-head-stays].
// REQUIRES: there are ranges.
[[nodiscard]] std::optional<TargetEntry> target_with_same_head(const RingState& ring);

}  // namespace chainring::coordinator
