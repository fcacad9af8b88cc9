#include "io/net/ring_driver.h"

#include <sys/eventfd.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "io/real_clock.h"

namespace chainring::io {

void RingDriver::open() {
  sends_.clear();
  to_receive_.clear();
  to_cancel_.clear();
  ring_.reset();
  trouble_.clear();
  Result<std::unique_ptr<SocketRing>> ring = SocketRing::open(pool_, poller_.open_descriptor());
  if (ring.ok()) {
    ring_ = *std::move(ring);
  } else {
    trouble_ = ring.status().message();
    poller_.close_descriptor();
  }
  if (wake_fd_.is_open()) watch_wake_descriptor();
}

int RingDriver::wake_descriptor() {
  if (!wake_fd_.is_open()) {
    wake_fd_ = Fd(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    ASSERT(wake_fd_.is_open(), "the system has a descriptor left at the start");
    watch_wake_descriptor();
  }
  return wake_fd_.number();
}

// Both ways report each write, so nobody has to read the counter.
void RingDriver::watch_wake_descriptor() {
  if (ring_ != nullptr) return ring_->wake_on(wake_fd_.number());
  wake_watch_.emplace(poller_, wake_fd_.number(), [](int) {}).set(EV_READ | EV_ET);
}

void RingDriver::submit(const ConnectionTable& connections, bool replaces_blocks) {
  std::erase_if(sends_, [](const Send& one) { return one.connection->state == Connection::State::closed; });
  for (size_t i = 0; i < sends_.size(); ++i) {
    const Connection& connection = *sends_[i].connection;
    sends_[i].result = static_cast<ssize_t>(connection.next_output().size());  // unless the ring says otherwise
    ring_->send(i, connection.fd.number(), connection.next_output());
  }
  for (const ConnId conn : to_cancel_) ring_->cancel_receive(conn);
  to_cancel_.clear();
  for (const ConnId conn : to_receive_) {
    Connection* const connection = connections.find_any(conn);
    if (connection == nullptr) continue;
    if (!connection->wants_input && !connection->is_in_handshake()) {
      connection->receiving = false;  // the process has stopped reading in this turn, so the input stays in the kernel
    } else if (connection->expected_bytes() > SocketRing::kReceivedBytesMax && connection->tls == nullptr) {
      ring_->await_input(conn, connection->fd.number());  // long input would be copied out of the ring's block
    } else {
      ring_->receive(conn, connection->fd.number());
    }
  }
  to_receive_.clear();
  ring_->replace_blocks(replaces_blocks);
}

// After a long turn, more is fetched. Otherwise new clients would time out before they are read.
int64_t RingDriver::begin_pass(Micros now) {
  constexpr Micros kPassEvery = 5 * kMicrosPerMilli;
  constexpr Micros kRoundEvery = 2 * kMicrosPerMilli;
  constexpr int64_t kRoundsMax = 16;
  next_pass_at_ = now + kPassEvery;
  return std::min((read_mono() - now) / kRoundEvery, kRoundsMax);
}

}  // namespace chainring::io
