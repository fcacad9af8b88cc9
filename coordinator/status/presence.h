// The metrics that say which coordinators and nodes are missing (docs/operations/monitoring.md). With service
// discovery, Prometheus forgets a process that has vanished, so only the leader can report it.
//
// Thread-safety: a pure function over the caller's values.
#pragma once

#include <optional>

#include "base/metrics/metrics.h"
#include "coordinator/status/status.h"

namespace chainring::coordinator {

// `wanted` is the number in node-count-file, if there is one. REQUIRES: `facts` are those of this state of the ring.
void write_presence(const RingState& ring, const StatusFacts& facts, std::optional<uint32_t> wanted,
                    MetricsWriter& out);

}  // namespace chainring::coordinator
