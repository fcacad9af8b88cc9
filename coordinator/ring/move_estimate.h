// Adds up the members' counts for a move of keys, and judges whether the move fits [move-fits].
//
// Thread-safety: a pure function.
#pragma once

#include <map>

#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

// Statements about other changes than the ring's present one are ignored.
[[nodiscard]] protocol::MoveEstimate estimate_move(const RingState& ring,
                                                   const std::map<MemberId, protocol::RulesChecked>& statements);

}  // namespace chainring::coordinator
