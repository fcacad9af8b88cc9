// Memory for packed values, which lie in one allocation. Their room is that of the allocator's size class, so that
// small changes need no other.
//
// Thread-safety: all of it. Errors: std::bad_alloc. The memory is given back with std::free().
#pragma once

#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <new>
#include <string_view>

#include "engine/allocated_bytes.h"

namespace chainring::engine {

// Like realloc(). `old_bytes` is the size that was requested for `old`, 0 for nullptr.
[[nodiscard]] inline void* resize_packed(void* old, size_t old_bytes, size_t bytes) {
  if (old != nullptr && allocated_bytes(old_bytes) == allocated_bytes(bytes)) return old;
  void* made = std::realloc(old, allocated_bytes(bytes));
  if (made == nullptr) throw std::bad_alloc();
  return made;
}
[[nodiscard]] inline void* allocate_packed(size_t bytes) { return resize_packed(nullptr, 0, bytes); }
[[nodiscard]] inline void* copy_packed(std::string_view bytes) {
  void* made = allocate_packed(bytes.size());
  std::memcpy(made, bytes.data(), bytes.size());
  return made;
}

}  // namespace chainring::engine
