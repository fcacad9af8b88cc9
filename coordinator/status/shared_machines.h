// Warns in RING STATUS when all copies of a slot may be on one machine. Containers on one machine have different
// addresses, so placement takes them for different machines unless failure-host says otherwise. But they share a
// kernel, and nodes report which one they run under.
//
// Thread-safety: a pure function over the caller's values.
#pragma once

#include "coordinator/status/status.h"

namespace chainring::coordinator {

// Adds at most one warning. A slot counts if it has several copies, and all their nodes report the same machine.
void warn_of_shared_machines(const RingState& ring, const StatusFacts& facts, Findings& found);

}  // namespace chainring::coordinator
