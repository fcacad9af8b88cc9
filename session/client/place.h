// Where a request runs.
//
// Thread-safety: plain values.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/ids.h"

namespace chainring::session {

// A place is anything that has an order of its own: a slot, the lock keyspace, or the ring. The ring is a place of its
// own so that requests for locks never wait for an operator's changes of the ring.
using Place = uint16_t;
inline constexpr Place kLockPlace = kSlotCount;
inline constexpr Place kRingPlace = kSlotCount + 1;
inline constexpr size_t kPlaceCount = kSlotCount + 2;
[[nodiscard]] constexpr bool is_slot(Place place) { return place < kSlotCount; }

}  // namespace chainring::session
