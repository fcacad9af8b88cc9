// What the status and the metrics say about sick hosts, bad links, slow disks, and slots with one copy
// (docs/design/sick-hosts.md).
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include "base/metrics/metrics.h"
#include "coordinator/status/status.h"

namespace chainring::coordinator {

// Slots that have one copy, although the ring has the nodes for more.
[[nodiscard]] uint32_t slots_with_one_copy(const RingState& ring);

void add_sickness(const RingState& ring, const StatusFacts& facts, Findings& found);
void write_sickness(const StatusFacts& facts, MetricsWriter& out);

}  // namespace chainring::coordinator
