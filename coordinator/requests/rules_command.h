// The arguments of RING RULES and RING LOCKS, and the replies about a move of keys (docs/design/moving-keys.md). These
// replies are arrays of names and values in both versions of RESP.
//
// Thread-safety: pure functions.
#pragma once

#include <span>

#include "coordinator/ring/rules_check.h"

namespace chainring::coordinator {

// `args` begins with ADD or REMOVE. Returns nullopt for a syntax error.
[[nodiscard]] std::optional<RulesEntry> parse_rules_request(std::span<const std::string_view> args, bool of_locks);
[[nodiscard]] std::string plan_reply(const protocol::MoveEstimate& estimate);
[[nodiscard]] std::string rules_status_reply(const RingState& ring, const RulesCheck::Progress& progress);

}  // namespace chainring::coordinator
