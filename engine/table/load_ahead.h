// Prefetching: a caller that knows several addresses in advance lets the waits for them overlap.
//
// Thread-safety: all of it.
#pragma once

#include <cstddef>

namespace chainring::engine {

inline constexpr size_t kCacheLineBytes = 64;

// Brings the memory at this address into the cache, while the processor goes on. A prefetch instruction does less: it
// is dropped when the address has to be translated first, as it has in a large value. REQUIRES: the address is valid.
inline void load_ahead(const void* address) { static_cast<void>(*static_cast<const volatile char*>(address)); }

// The same for the first line, with a prefetch of the lines behind it. Those need not be valid.
inline void load_lines_ahead(const void* address, size_t lines) {
  load_ahead(address);
  for (size_t line = 1; line < lines; ++line) {
    __builtin_prefetch(static_cast<const char*>(address) + line * kCacheLineBytes);
  }
}

}  // namespace chainring::engine
