// A pool of memory blocks for input buffers. Connections reuse each other's blocks while these are still in the
// processor's cache.
//
// The sizes of blocks are powers of two from kBlockBytesMin to kBlockBytesMax. The pool keeps a bounded number of free
// blocks. Thread-safety: none; one pool for each event loop.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <vector>

#include "base/long_memory.h"

namespace chainring::io {

inline constexpr size_t kBlockBytesMin = 16 * 1024;
inline constexpr size_t kBlockBytesMax = 256 * 1024;

struct FreeDeleter {
  void operator()(char* memory) const { free_long(memory, size); }
  size_t size = 0;  // 0 for memory of malloc()
};

// Allocated by resize_long(), so that a big block grows by moving pages instead of bytes.
struct Block {
  std::unique_ptr<char, FreeDeleter> memory;
  size_t size = 0;

  void resize(size_t bytes);  // keeps the contents
};

class BlockPool {
 public:
  // A block of the smallest size that holds `bytes`. Above kBlockBytesMax it is allocated and has exactly that size.
  [[nodiscard]] Block take(size_t bytes);
  // Returns a block to the pool, which keeps it for reuse or frees it.
  void give(Block block);
  // Gives the block back, and returns one that has just these of its bytes. REQUIRES: count > 0.
  [[nodiscard]] Block cut(Block block, size_t from, size_t count);

 private:
  static constexpr size_t kClasses = 5;
  static constexpr size_t kFreeBytesMaxPerClass = 2 * 1024 * 1024;
  static_assert(kBlockBytesMin << (kClasses - 1) == kBlockBytesMax);

  std::array<std::vector<Block>, kClasses> free_;
};

}  // namespace chainring::io
