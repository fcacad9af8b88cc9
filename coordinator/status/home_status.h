// What the status says about the home [home-stays].
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <optional>

#include "coordinator/status/status.h"

namespace chainring::coordinator {

// Returns nullopt for a cluster without a home.
[[nodiscard]] std::optional<HomeReport> home_report(const RingState& ring, const StatusFacts& facts);

// What an operator can do about a home that stays larger than its share, or that cluster clients cannot follow.
[[nodiscard]] std::optional<StatusReport::Suggestion> suggest_spreading(const RingState& ring,
                                                                        const StatusFacts& facts);

}  // namespace chainring::coordinator
