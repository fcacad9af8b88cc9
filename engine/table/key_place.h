// Where a key is looked up, for looking ahead (Database::look_ahead).
//
// Thread-safety: a plain value.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/ids.h"

namespace chainring::engine {

struct KeyPlace {
  uint64_t hash = 0;
  Slot slot = 0;
  uint8_t db = 0;
};
inline constexpr size_t kLookedAheadMax = 16;  // keys at once

}  // namespace chainring::engine
