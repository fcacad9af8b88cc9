#include "base/long_memory.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <new>

namespace chainring {
namespace {

void* checked(void* memory) {
  if (memory == nullptr || memory == MAP_FAILED) throw std::bad_alloc();
  return memory;
}

void* map(size_t bytes) {
  void* memory = checked(::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
  static_cast<void>(::madvise(memory, bytes, MADV_HUGEPAGE));  // a hint: without large pages small ones are used
  return memory;
}

}  // namespace

void* resize_long(void* old, size_t old_bytes, size_t bytes) {
  const bool was_mapped = old_bytes >= kMappedBytes;
  const bool is_mapped = bytes >= kMappedBytes;
  if (was_mapped && is_mapped) return checked(::mremap(old, old_bytes, bytes, MREMAP_MAYMOVE));
  if (!was_mapped && !is_mapped) return checked(std::realloc(old, bytes));
  void* made = is_mapped ? map(bytes) : checked(std::malloc(bytes));
  if (old != nullptr) std::memcpy(made, old, std::min(old_bytes, bytes));
  free_long(old, old_bytes);
  return made;
}

void free_long(void* memory, size_t bytes) {
  if (bytes >= kMappedBytes) {
    ::munmap(memory, bytes);
  } else {
    std::free(memory);
  }
}

}  // namespace chainring
