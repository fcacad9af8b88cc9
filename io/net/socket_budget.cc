#include "io/net/socket_budget.h"

#include <algorithm>

#include "io/net/block_pool.h"

namespace chainring::io {
namespace {

constexpr size_t kNewcomersExpected = 256;
// The bounds of the largest receive buffer. The lower one carries 5 Gbit/s with a round trip of 2 ms.
constexpr size_t kLargestBufferBytesMin = size_t{2} << 20;
constexpr size_t kLargestBufferBytesMax = size_t{32} << 20;

size_t cost_of_size(size_t size) { return size + std::min(size, kBlockBytesMax); }
size_t size_for_cost(size_t cost) { return cost - std::min(cost / 2, kBlockBytesMax); }

}  // namespace

void SocketBudget::add(SocketBuffer& buffer, size_t size) {
  buffer.size = size;
  ++buffers_;
}

void SocketBudget::remove(SocketBuffer& buffer) {
  if (buffer.size == 0) return;
  granted_ -= buffer.granted;
  --buffers_;
  buffer = {};
}

// Idle connections use none of their buffers, so even very many of them leave half of the budget to the busy ones.
size_t SocketBudget::pool() const {
  return total_ - std::min(buffers_ * cost_of_size(kSocketBufferBytesMin), total_ / 2);
}

// A buffer gets only a fraction of what is left, so that something remains for the next one. The first half of the
// pool goes to whoever asks, the third quarter to clients below an equal share, and the last one to links.
size_t SocketBudget::available(const SocketBuffer& buffer, Claim claim) const {
  if (claim == Claim::newcomer) return left_of(pool() / 4) / kNewcomersExpected;
  const size_t own = buffer.granted;
  if (claim == Claim::link) return (left_of(pool()) + own) / 3;
  return std::max((left_of(pool() / 2) + own) / 2, std::min(pool() / buffers_, left_of(pool() / 4 * 3) + own));
}

bool SocketBudget::grow(SocketBuffer& buffer, size_t wanted, Claim claim) {
  const size_t free_cost = cost_of_size(buffer.size) - buffer.granted;
  const size_t size = std::min(wanted, size_for_cost(free_cost + available(buffer, claim)));
  if (size <= buffer.size || (size < wanted && size < buffer.size + buffer.size / 4))
    return false;  // not worth a system call
  const size_t added = cost_of_size(size) - cost_of_size(buffer.size);
  granted_ += added;
  buffer.granted += added;
  buffer.size = size;
  return true;
}

void SocketBudget::shrink(SocketBuffer& buffer, size_t size) {
  const size_t returned = std::min(buffer.granted, cost_of_size(buffer.size) - cost_of_size(size));
  granted_ -= returned;
  buffer.granted -= returned;
  buffer.size = size_for_cost(cost_of_size(buffer.size) - returned);
}

size_t SocketBudget::idle_size() const {
  return kSocketBufferBytesMin + size_for_cost(pool() / 4 / std::max<size_t>(buffers_, 1));
}

size_t SocketBudget::receive_size_max() const {
  return std::clamp(total_ / 16, kLargestBufferBytesMin, kLargestBufferBytesMax);
}

}  // namespace chainring::io
