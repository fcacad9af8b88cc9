// What RING STATUS says about the placement of keys: transactions that lose time, the rules that would help them, and
// slots that have grown large. The nodes report no key [no-key-shown].
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <vector>

#include "coordinator/report/findings.h"
#include "coordinator/status/status.h"

namespace chainring::coordinator {

// The suggestion that saves most time comes first. `status` is complete but for its suggestions.
[[nodiscard]] std::vector<StatusReport::Suggestion> suggest_rules(const RingState& ring, const StatusFacts& facts,
                                                                  const StatusSummary& status);

void warn_of_placement(const RingState& ring, const StatusFacts& facts, Findings& found);

}  // namespace chainring::coordinator
