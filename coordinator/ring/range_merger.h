// Chooses the barriers that keep the cluster map small [small-map].
//
// A seam is a border between two ranges that differ only in their epochs. Each barrier of a move leaves some. A barrier
// from the chains to the same chains removes the seams among its slots, because it gives them all one epoch.
//
// **[small-map]** Every process works through all ranges when it applies a map, and a slow move takes thousands of
// barriers. So when no slots move, the map has at most kSeamsMax ranges more than its chains require. A merge begins
// only when no move needs a barrier, and not while resharding is paused.
//
// Thread-safety: a pure function over the caller's values. Its time is linear in the number of ranges.
#pragma once

#include <functional>
#include <vector>

#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

// A merge stays within one aligned block of slots. So it adds no seam inside any block, and merging comes to an end.
inline constexpr uint32_t kSlotsPerBlock = 512;
// The seams between blocks stay. A few more are not worth a pause.
inline constexpr uint32_t kSeamsMax = kSlotCount / kSlotsPerBlock + 8;
// A block whose slots are still moving will get new seams, so it is merged only if the map has more than this many.
inline constexpr uint32_t kSeamsWhileMovingMax = 128;

// The slots of the next merge, with their present chains. The result is empty if the map is small enough. It has no
// slot with a goal or an open barrier, and none with a member that is not healthy.
[[nodiscard]] std::vector<IntendedRun> slots_to_merge(const RingState& ring, bool is_moving,
                                                      const std::function<bool(MemberId)>& is_healthy);

}  // namespace chainring::coordinator
