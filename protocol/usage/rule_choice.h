// Decides which placement rules are worth suggesting [rules-by-lost-time]. The status and `chainring top` both use
// this, so they agree, although the status does not know the text of most rules.
//
// Among rules with the same first word, the one for the fewest segments wins, unless another saves more than four times
// as much.
//
// Thread-safety: pure functions.
#pragma once

#include <span>

#include "protocol/wire/load_messages.h"

namespace chainring::protocol {

// A few slow transactions show a failover or a long script, for which a rule does nothing.
inline constexpr uint64_t kSuggestedTransactionsMin = 100;
inline constexpr uint64_t kSuggestedLostMicrosMin = 100 * kMicrosPerMilli;
inline constexpr size_t kSuggestionsMax = 4;

// Adds up the reports of all nodes, and returns the best rule of each family, with the most lost time first. A rule
// that is too large is returned only if its family has no other, and after those that fit.
[[nodiscard]] std::vector<RuleCandidate> choose_rules(std::span<const RuleCandidate> reports);

// The pattern for `chainring rules add`. A bare key matches no pattern and is hashed whole. So for such a key the tag
// begins with the name: (queues:*):** brings queues:mail:reserved into the slot of queues:mail.
[[nodiscard]] std::string pattern_to_add(const RuleCandidate& candidate);

}  // namespace chainring::protocol
