// Memory for the entries of keys, in steps of 8 bytes.
//
// jemalloc rounds small sizes up to 16 bytes and larger ones to 32, which costs a typical key a tenth of its memory.
// Here each size has pages of its own, which come from malloc(). A page is freed with its last block. Blocks above
// kSmallBlockBytesMax come from malloc() directly, and so do all blocks under AddressSanitizer.
//
// Thread-safety: each thread has its own pages, so a block is freed by the thread that allocated it.
// Errors: std::bad_alloc.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/world/allocator.h"
#include "engine/allocated_bytes.h"

namespace chainring::engine {

inline constexpr size_t kSmallBlockBytesMax = 256;

// The memory that a block of `bytes` takes.
[[nodiscard]] constexpr size_t block_bytes(size_t bytes) {
  return bytes <= kSmallBlockBytesMax ? (bytes + 7) & ~size_t{7} : allocated_bytes(bytes);
}

// REQUIRES of all three: bytes > 0, and block_bytes(bytes) is the same for the whole life of a block.
[[nodiscard]] void* allocate_block(size_t bytes);
void free_block(void* block, size_t bytes);
// See Allocator::repack().
[[nodiscard]] void* repack_block(void* block, size_t bytes, Allocator& allocator);

// The memory in this thread's pages that holds no block.
[[nodiscard]] uint64_t unused_block_bytes();

}  // namespace chainring::engine
