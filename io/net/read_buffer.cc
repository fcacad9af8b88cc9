#include "io/net/read_buffer.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/shared_bytes.h"

namespace chainring::io {
namespace {

constexpr size_t kShrinkFactor =
    8;  // a big block that is filled to less than this fraction is replaced by a smaller one
// Small requests arrive in smaller blocks, and do not pay for an offer.
constexpr size_t kOfferedBlockBytesMin = 4 * kBlockBytesMin;

}  // namespace

struct ReadBuffer::Offer final : OfferedMemory {
  explicit Offer(const Block& block) : OfferedMemory({block.memory.get(), block.size}) {}
  Block inherited;  // once the buffer has given it up
};

ReadBuffer::~ReadBuffer() {
  if (offer_ != nullptr) offer_->inherited = std::move(block_);
}

void ReadBuffer::consume(size_t count) {
  ASSERT(count <= size(), "only what was received can be consumed");
  begin_ += count;
}

size_t ReadBuffer::capacity_for(size_t bytes) const {
  if (block_.size - end_ >= bytes || can_shift(bytes)) return block_.size;
  return std::max({2 * size(), size() + bytes, kBlockBytesMin});
}

ReadBuffer::Space ReadBuffer::make_space(size_t bytes, BlockPool& pool) {
  if (offer_.use_count() > 1) move_to(size() + bytes, pool);  // shared bytes stay as they are
  if (size() == 0) begin_ = end_ = 0;
  if (block_.size > kBlockBytesMax && (size() + bytes) * kShrinkFactor < block_.size) move_to(size() + bytes, pool);
  if (block_.size - end_ < bytes) {
    if (can_shift(bytes)) {
      std::memmove(block_.memory.get(), block_.memory.get() + begin_, size());
      end_ -= begin_;
      begin_ = 0;
    } else {
      grow(capacity_for(bytes), pool);
    }
  }
  return {block_.memory.get() + end_, block_.size - end_};
}

void ReadBuffer::received(size_t count) {
  ASSERT(count <= block_.size - end_, "received more than there was room for");
  end_ += count;
}

void ReadBuffer::adopt(Block block, size_t count, BlockPool& pool) {
  ASSERT(size() == 0 && count <= block.size, "received bytes stay in their order, and fit into their block");
  release_if_empty(pool);
  block_ = std::move(block);
  begin_ = 0;
  end_ = count;
}

void ReadBuffer::release_if_empty(BlockPool& pool) {
  if (size() != 0 || block_.size == 0) return;
  give_up_block(pool);
  begin_ = end_ = 0;
}

void ReadBuffer::shrink_to_fit(BlockPool& pool) {
  if (size() == 0 || size() > block_.size / (block_.size > kBlockBytesMin ? 4 : 2)) return;
  if (block_.size > kBlockBytesMax || offer_.use_count() > 1) return move_to(size(), pool);
  offer_.reset();
  block_ = pool.cut(std::move(block_), begin_, size());
  begin_ = 0;
  end_ = block_.size;
}

void ReadBuffer::grow(size_t capacity, BlockPool& pool) {
  if (begin_ > 0 || block_.size <= kBlockBytesMax) return move_to(capacity, pool);
  offer_.reset();
  block_.resize(capacity);
  offer_if_large();
}

void ReadBuffer::offer_if_large() {
  if (block_.size >= kOfferedBlockBytesMin) offer_ = std::make_shared<Offer>(block_);
}

void ReadBuffer::give_up_block(BlockPool& pool) {
  if (offer_ != nullptr) {
    if (offer_.use_count() > 1) offer_->inherited = std::exchange(block_, {});
    offer_.reset();
  }
  pool.give(std::exchange(block_, {}));
}

void ReadBuffer::move_to(size_t capacity, BlockPool& pool) {
  Block other = pool.take(capacity);
  const size_t kept = size();
  if (kept > 0) std::memcpy(other.memory.get(), block_.memory.get() + begin_, kept);
  if (block_.size > 0) give_up_block(pool);
  block_ = std::move(other);
  begin_ = 0;
  end_ = kept;
  offer_if_large();
}

}  // namespace chainring::io
