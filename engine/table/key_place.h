// Where a key is looked up, for looking ahead (Database::look_ahead).
//
// Thread-safety: a plain value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/ids.h"

namespace chainring::engine {

struct KeyPlace {
  uint64_t hash = 0;
  Slot slot = 0;
  uint8_t db = 0;
};
inline constexpr size_t kLookedAheadMax = 16;  // keys at once

// Whether background work must leave the key with this hash as it is, in all databases. An empty function holds no key.
using HeldKeys = std::function<bool(Slot slot, uint64_t hash)>;

}  // namespace chainring::engine
