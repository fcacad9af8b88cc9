// Memory for long strings and buffers, which can grow without being copied. From kMappedBytes on the memory is mapped,
// in large pages, and the operating system moves the pages when it grows. Otherwise a value of 100 MB that arrives in
// pieces would be copied for each piece, which takes longer than handing over a slot.
//
// Thread-safety: all of it. Errors: std::bad_alloc, as of operator new.
#pragma once

#include <cstddef>

namespace chainring {

inline constexpr size_t kMappedBytes = size_t{8} << 20;

// Like realloc(). `old_bytes` is the size that was requested for `old`, 0 for nullptr.
[[nodiscard]] void* resize_long(void* old, size_t old_bytes, size_t bytes);
// REQUIRES: `bytes` is the size that was requested.
void free_long(void* memory, size_t bytes);

}  // namespace chainring
