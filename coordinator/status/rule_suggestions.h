// Suggests placement rules in RING STATUS, when many transactions span slots although their keys share a prefix. The
// nodes report the rules, and never a key [no-key-shown].
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coordinator/status/status.h"

namespace chainring::coordinator {

// A rule is suggested when it would have kept so many transactions of the last one to two minutes in one slot.
inline constexpr uint64_t kSuggestedTransactionsMin = 1000;
inline constexpr size_t kSuggestionsMax = 4;

// `rules` are those in force. The suggestion for the most transactions comes first.
[[nodiscard]] std::vector<StatusReport::Suggestion> suggest_rules(const std::vector<std::string>& rules,
                                                                  const StatusFacts& facts);

}  // namespace chainring::coordinator
