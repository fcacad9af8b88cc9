// Loads memory into the processor's cache before it is needed. Code that handles a batch first loads what all its items
// will touch, so that the waits for memory overlap.
//
// Thread-safety: the memory must be readable by the calling thread.
#pragma once

#include <cstddef>

namespace chainring {

inline constexpr size_t kCacheLineBytes = 64;

// Brings the memory at this address into the cache, while the processor goes on. A prefetch instruction does less: it
// is dropped when the address has to be translated first, as it has in a large value.
inline void load_ahead(const void* address) { static_cast<void>(*static_cast<const volatile char*>(address)); }

// The same for the first line, with a prefetch of the lines behind it. Those need not be readable.
inline void load_lines_ahead(const void* address, size_t lines) {
  load_ahead(address);
  for (size_t line = 1; line < lines; ++line) {
    __builtin_prefetch(static_cast<const char*>(address) + line * kCacheLineBytes);
  }
}

// The same for every cache line of an object.
template <class Object>
void load_whole(const Object& object) {
  const auto* const bytes = reinterpret_cast<const char*>(&object);
#pragma GCC unroll 8
  for (size_t at = 0; at < sizeof(Object); at += kCacheLineBytes) load_ahead(bytes + at);
  if constexpr (alignof(Object) < kCacheLineBytes) load_ahead(bytes + sizeof(Object) - 1);
}

}  // namespace chainring
