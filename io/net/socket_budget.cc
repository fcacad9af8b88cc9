#include "io/net/socket_budget.h"

#include <algorithm>

namespace chainring::io {
namespace {

constexpr size_t kBytesPerMicroMax = 2000;  // of all senders together
constexpr size_t kUncutBufferBytesMax = size_t{16} << 10;
// This carries 5 Gbit/s with a round trip of 2 ms.
constexpr size_t kLinkBufferBytesMin = size_t{2} << 20;

// Returns the size closest to `wanted` with which the buffer still takes all that the sender may send. A packet needs
// up to twice its length. A closed window opens only when the queue is shorter than the new size.
size_t without_loss(size_t wanted, const SocketUse& use, const ReceiveWindow& window) {
  const size_t size = use.queues.receive_size;
  if (wanted >= size) return use.tuned_size == 0 ? 0 : wanted;
  if (window.bytes == 0) return wanted;
  return std::clamp(use.queues.received + 2 * (window.bytes + window.packet_bytes), wanted, size);
}

}  // namespace

void SocketBudget::note_measurement(size_t queued, size_t busy) {
  unmeasured_ = 0;
  unmeasured_max_ = total_ == 0 ? SIZE_MAX : std::max(total_ / 8, busy * kSocketBufferBytesMin);
  queued_ = queued;
  busy_ = std::max<size_t>(busy, 1);
  is_short_ = total_ != 0 && queued > (is_short_ ? total_ / 4 : total_ / 2);
}

Micros SocketBudget::time_to_fill() const {
  return static_cast<Micros>((total_ / 2 - std::min(queued_, total_ / 2)) / kBytesPerMicroMax);
}

// Earlier clients keep what they have queued, so later ones share only what is left.
size_t SocketBudget::share() const {
  const size_t left = total_ - std::clamp(queued_, total_ / 2, total_);
  return std::max(left / std::max<size_t>(busy_, 8), kSocketBufferBytesMin);
}

// Cutting a small buffer would save a few packets, and make its sender pause for seconds.
bool SocketBudget::must_cut(const SocketUse& use) const {
  return is_exhausted() && (use.cut_at != kNever || use.queues.receive_size > kUncutBufferBytesMax);
}

// Nobody can take a window back, and thousands of clients may fill theirs at the same moment.
size_t SocketBudget::first_receive_size(size_t connections) const {
  if (total_ != 0 && connections * kUsualBufferBytes > total_ / 2) return kSocketBufferBytesMin;
  return is_short_ && share() < kUsualBufferBytes ? share() : 0;
}

size_t SocketBudget::send_limit() const { return is_short_ ? std::min(share(), kKernelUnsentBytesMax) : 0; }

size_t SocketBudget::link_receive_size(const SocketUse& use, const ReceiveWindow& window) const {
  return is_short_ ? without_loss(std::max(total_ / 16, kLinkBufferBytesMin), use, window) : 0;
}

size_t SocketBudget::client_receive_size(const SocketUse& use, const ReceiveWindow& window, size_t reading_bytes,
                                         Micros now) const {
  if (!is_short_) return 0;
  // A sender waits 200 ms before it splits a packet to fit the window, which may be only half of the buffer.
  // The role reads on in a long request only if it has room for all of it.
  const bool is_read = reading_bytes != 0;
  const size_t wanted =
      std::max({share(), is_read ? 4 * window.packet_bytes : 0, std::min(2 * reading_bytes, kUsualBufferBytes)});
  if (use.resends_by > now) {
    // A sender doubles its pause after each dropped packet. It recovers when the next one finds room.
    // That room must not exhaust the budget again, or be taken back, because either would drop further packets.
    // Thousands of senders need all the room that there is, and their windows do not fit.
    const bool are_few = busy_ * kUsualBufferBytes <= total_;
    const size_t limit = are_few ? total_ / 4 * 5 : exhausted_from();
    const size_t spare = (limit - std::min(queued_, limit)) / busy_;
    const size_t size = std::max(wanted, use.queues.received + (is_read ? kUsualBufferBytes : spare));
    return is_exhausted() || !are_few ? size : std::max(size, without_loss(size, use, window));
  }
  if (must_cut(use)) return wanted;
  const bool is_quiet_since_cut = use.cut_at != kNever && use.queues.received == 0;
  return is_quiet_since_cut && queued_ < total_ / 2 ? 0 : without_loss(wanted, use, window);
}

}  // namespace chainring::io
