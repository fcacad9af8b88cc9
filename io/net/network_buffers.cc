// The part of Network that keeps the kernel's buffers, and what is read ahead of the process, within a budget
// [socket-budget].
#include <algorithm>
#include <bit>

#include "io/net/network.h"

namespace chainring::io {
namespace {

using Claim = SocketBudget::Claim;

constexpr size_t kUsualBufferBytes = size_t{128} << 10;  // what Linux gives a new TCP socket for its input
constexpr size_t kBufferGrowthFactor = 4;
constexpr Micros kBufferIdleAfter = 500 * kMicrosPerMilli;
// A client that empties its send queue in this time gets a longer one, which saves wake-ups [short-send-queue].
constexpr Micros kFastReaderTakes = 20 * kMicrosPerMilli;
constexpr size_t kFastReaderBytes = size_t{1} << 20;
// One search for idle buffers takes less than a millisecond.
constexpr Micros kReclaimEvery = 10 * kMicrosPerMilli;
constexpr size_t kReclaimedConnectionsMax = 256;

void apply_receive_size(Connection& connection) {
  connection.read_bytes_max = std::min(connection.receive_buffer.size, kBlockBytesMax);
  if (connection.is_tcp) fix_receive_buffer(connection.fd.number(), connection.receive_buffer.size);
}

// The kernel takes a whole packet of up to 64 KiB however low its limit is, so a small buffer needs small sends.
void apply_send_size(Connection& connection, size_t size) {
  connection.send_bytes_max = size < kOutputLowWater ? size : kSendBytesMax;
  limit_unsent(connection.fd.number(), connection.is_tcp, size);
}

}  // namespace

void Network::set_buffer_budget(size_t bytes) {
  const bool had_budget = has_budget();
  budget_.set_total(bytes);
  if (has_budget() == had_budget) return;
  acceptor_.set_first_receive_buffer(has_budget() ? kSocketBufferBytesMin : kUsualBufferBytes);
  for (const std::unique_ptr<Connection>& connection : connections_) {
    if (connection == nullptr || connection->state == Connection::State::connecting) continue;
    if (has_budget()) {
      enter_budget(*connection);
      continue;
    }
    leave_budget(*connection);
    connection->read_bytes_max = kBlockBytesMax;
    release_receive_buffer(connection->fd.number());
    apply_send_size(*connection, kKernelUnsentBytesMax);
  }
}

// A link keeps the usual sizes, which are part of the base memory of a process.
[[gnu::noinline]] void Network::enter_budget(Connection& connection) {
  leave_budget(connection);
  const size_t least = connection.is_link() ? kUsualBufferBytes : kSocketBufferBytesMin;
  budget_.add(connection.receive_buffer,
              std::max(least, connection.is_tcp ? receive_buffer_size(connection.fd.number()) : 0));
  budget_.add(connection.send_buffer, least);
  static_cast<void>(budget_.grow(connection.receive_buffer, kUsualBufferBytes, Claim::newcomer));
  apply_receive_size(connection);
  apply_send_size(connection, least);
}

void Network::leave_budget(Connection& connection) {
  budget_.remove(connection.receive_buffer);
  budget_.remove(connection.send_buffer);
}

// The window is about half of the buffer, and a read finds only a part of the window.
[[gnu::noinline]] void Network::fit_input(Connection& connection, size_t size_before) {
  SocketBuffer& buffer = connection.receive_buffer;
  if (buffer.size == 0) return;  // the connection was closed
  if (connection.input.size() - size_before >= std::min(buffer.size / 4, kBlockBytesMax / 4)) {
    const size_t most = connection.is_tcp ? budget_.receive_size_max() : kBlockBytesMax;
    if (grow_buffer(connection, buffer, std::min(buffer.size * kBufferGrowthFactor, most)))
      apply_receive_size(connection);
  }
  // Thousands of clients may have a few bytes each, and a block for each of them would exceed the budget.
  if (input_capacity_ <= budget_.total() / 4 || connection.is_link() || connection.input.capacity() > kBlockBytesMax)
    return;
  input_capacity_ -= connection.input.capacity();
  connection.input.shrink_to_fit(pool_);
  input_capacity_ += connection.input.capacity();
}

[[gnu::noinline]] void Network::fit_output(Connection& connection) {
  SocketBuffer& buffer = connection.send_buffer;
  if (connection.unsent() <= std::min(buffer.size, kKernelUnsentBytesMax)) return;
  const bool reads_fast = !connection.is_link() && connection.backlog_sent() > 2 * kFastReaderBytes &&
                          now_ - buffer.busy_at < kFastReaderTakes && !budget_.is_short();
  if (!reads_fast && buffer.size > kKernelUnsentBytesMax) {
    budget_.shrink(buffer, kKernelUnsentBytesMax);
    apply_send_size(connection, buffer.size);
  }
  const size_t wanted =
      std::min(std::bit_ceil(connection.unsent()), reads_fast ? kFastReaderBytes : kKernelUnsentBytesMax);
  if (grow_buffer(connection, buffer, wanted)) apply_send_size(connection, buffer.size);
}

bool Network::grow_buffer(const Connection& connection, SocketBuffer& buffer, size_t wanted) {
  buffer.busy_at = now_;
  if (wanted <= buffer.size) return false;
  if (budget_.grow(buffer, wanted, connection.is_link() ? Claim::link : Claim::client)) return true;
  if (budget_.is_short() && now_ >= reclaim_at_) reclaim_buffers();
  return false;
}

void Network::reclaim_buffers() {
  reclaim_at_ = now_ + kReclaimEvery;
  const size_t idle_size = budget_.idle_size();
  const auto is_spare = [&](const SocketBuffer& buffer) {
    return buffer.granted > 0 && buffer.size > idle_size && now_ - buffer.busy_at >= kBufferIdleAfter;
  };
  for (size_t i = 0; i < std::min(connections_.size(), kReclaimedConnectionsMax); ++i) {
    Connection* const connection = connections_[next_reclaimed_++ % connections_.size()].get();
    if (connection == nullptr) continue;
    const int fd = connection->fd.number();
    if (SocketBuffer& buffer = connection->receive_buffer; is_spare(buffer) && connection->reading) {
      buffer.busy_at = now_;  // the kernel is not asked again soon
      budget_.shrink(buffer, std::clamp(receive_buffer_needed(fd), idle_size, buffer.size));
      apply_receive_size(*connection);
    }
    if (SocketBuffer& buffer = connection->send_buffer;
        is_spare(buffer) && !connection->has_output() && !holds_output(fd)) {
      budget_.shrink(buffer, idle_size);
      apply_send_size(*connection, buffer.size);
    }
  }
}

}  // namespace chainring::io
