// Holds the received bytes that were not consumed yet, contiguously.
//
// consume() only moves an index. make_space() moves the remaining bytes to the front of the block when at least as many
// were consumed, and otherwise into a block of twice the size. So each byte is copied a constant number of times on
// average, even when a long argument arrives in small pieces. An empty buffer owns no memory after release_if_empty().
// A large block grows without a copy. A block that may hold a long value is offered (base/shared_bytes.h): it is left
// to those who keep its bytes. Thread-safety: none.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "io/net/block_pool.h"

namespace chainring::io {

class ReadBuffer {
 public:
  ReadBuffer() = default;
  ReadBuffer(const ReadBuffer&) = delete;
  ReadBuffer& operator=(const ReadBuffer&) = delete;
  ~ReadBuffer();

  [[nodiscard]] std::string_view bytes() const { return {block_.memory.get() + begin_, end_ - begin_}; }
  [[nodiscard]] size_t size() const { return end_ - begin_; }
  [[nodiscard]] size_t capacity() const { return block_.size; }

  // REQUIRES: count <= size().
  void consume(size_t count);

  // Free memory of at least `bytes` after the contents, to receive into. Invalidates views of bytes().
  struct Space {
    char* at;
    size_t size;
  };
  [[nodiscard]] Space make_space(size_t bytes, BlockPool& pool);
  // What capacity() would be after make_space(bytes).
  [[nodiscard]] size_t capacity_for(size_t bytes) const;
  // REQUIRES: count <= the size of the last make_space().
  void received(size_t count);

  // Takes a block over that begins with `count` received bytes. REQUIRES: size() == 0.
  void adopt(Block block, size_t count, BlockPool& pool);

  void release_if_empty(BlockPool& pool);
  // Gives a block back that is mostly empty, and keeps only the bytes. Invalidates views of bytes().
  void shrink_to_fit(BlockPool& pool);

 private:
  struct Offer;
  void give_up_block(BlockPool& pool);
  void offer_if_large();
  void grow(size_t capacity, BlockPool& pool);
  void move_to(size_t capacity, BlockPool& pool);
  [[nodiscard]] bool can_shift(size_t bytes) const { return begin_ >= size() && block_.size - size() >= bytes; }

  Block block_;
  std::shared_ptr<Offer> offer_;  // of a large block_
  size_t begin_ = 0;
  size_t end_ = 0;
};

}  // namespace chainring::io
