// Adds up the members' counts for a move of keys, and judges whether the move fits.
//
// **[move-fits]** The leader refuses a move that would give a node more bytes than it has free. A node may also evict a
// quarter of its evictable bytes, and the plan then says so. The leader refuses a key that is larger than a quarter of
// the memory for transactions. Once the move has begun, maxmemory refuses none of its steps.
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
