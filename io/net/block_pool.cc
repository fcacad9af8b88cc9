#include "io/net/block_pool.h"

#include <bit>
#include <cstring>

namespace chainring::io {
namespace {

Block allocate(size_t size) {
  Block block;
  block.resize(size);
  return block;
}

size_t class_of(size_t size) { return static_cast<size_t>(std::countr_zero(size / kBlockBytesMin)); }

bool is_pooled(size_t size) { return size >= kBlockBytesMin && size <= kBlockBytesMax && (size & (size - 1)) == 0; }

}  // namespace

void Block::resize(size_t bytes) {
  char* const moved = static_cast<char*>(resize_long(memory.get(), size, bytes));
  static_cast<void>(memory.release());
  memory = {moved, FreeDeleter{bytes}};
  size = bytes;
}

Block BlockPool::take(size_t bytes) {
  if (bytes > kBlockBytesMax) return allocate(bytes);
  const size_t size = bytes <= kBlockBytesMin ? kBlockBytesMin : std::bit_ceil(bytes);
  std::vector<Block>& free = free_[class_of(size)];
  if (free.empty()) return allocate(size);
  Block block = std::move(free.back());
  free.pop_back();
  return block;
}

Block BlockPool::cut(Block block, size_t from, size_t count) {
  Block exact = allocate(count);
  std::memcpy(exact.memory.get(), block.memory.get() + from, count);
  give(std::move(block));
  return exact;
}

void BlockPool::give(Block block) {
  if (!is_pooled(block.size)) return;
  std::vector<Block>& free = free_[class_of(block.size)];
  if ((free.size() + 1) * block.size <= kFreeBytesMaxPerClass) free.push_back(std::move(block));
}

}  // namespace chainring::io
