// Warns in RING STATUS when the loss of one host would stop the cluster, or some of its slots [host-loss-shown].
//
// **[host-loss-shown]** The status names each host without which the available coordinators would be no majority. If
// there is none, it names each host that has the last available copy of a slot, unless `on-loss` is `empty`.
//
// Thread-safety: a pure function over the caller's values.
#pragma once

#include "coordinator/status/status.h"

namespace chainring::coordinator {

// Adds at most one warning. Only coordinators and copies that are available count. A cluster on the loopback address
// of one machine gets none, because nobody expects it to outlive that machine.
void warn_of_essential_hosts(const RingState& ring, const StatusFacts& facts, Findings& found);

}  // namespace chainring::coordinator
