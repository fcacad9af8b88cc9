// What the memory of values takes.
//
// Thread-safety: all of it.
#pragma once

#include <bit>
#include <cstddef>

#include "base/long_memory.h"

namespace chainring::engine {

// What an allocation of `bytes` takes from jemalloc: sizes up to 128 in steps of 16, then four steps for each doubling.
[[nodiscard]] constexpr size_t allocated_bytes(size_t bytes) {
  if (bytes <= 8) return 8;
  const size_t step = bytes <= 128 ? 16 : std::bit_floor(bytes - 1) / 4;
  return (bytes + step - 1) & ~(step - 1);
}

}  // namespace chainring::engine
