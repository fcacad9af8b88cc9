// Decides how large the socket buffers may be, from the bytes that are really queued in them [socket-budget].
//
// Up to half of the budget, the kernel tunes all buffers. Beyond that, and until a quarter is reached again, busy and
// new clients share the rest equally. A buffer then shrinks only as far as its announced window allows, so no packet is
// lost. Beyond 1.5 budgets, clients get their share at once, and the kernel drops what exceeds it. Links lose nothing.
//
// A sender doubles its pause after each dropped packet, so thousands of senders can take minutes to recover. So when
// the usual buffers of all connections would fill half of the budget, further connections begin with a window of about
// 2 KiB. The kernel widens it during their first long request, which takes a few more round trips.
//
// Senders that pause because of dropped packets do not count as stalled meanwhile [only-stalled-closed].
//
// The budget has these limits:
//   - Each client keeps at least kSocketBufferBytesMin in each direction, and the kernel always takes one packet for an
//     empty socket.
//   - It does not count the state of TLS sessions.
//   - Before Linux 6.2, the announced window is an estimate. Before Linux 5.14, the kernel does not tune a buffer again
//     once it has been limited.
//
// Thread-safety: none; belongs to one SocketLimits. It makes no system calls. Units: bytes.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "io/net/socket_queues.h"

namespace chainring::io {

// Every buffer has this size even if the budget is used up, so that every connection makes progress.
inline constexpr size_t kSocketBufferBytesMin = 4096;
// Linux gives a new TCP socket a receive buffer of this size.
inline constexpr size_t kUsualBufferBytes = size_t{128} << 10;
// **[short-send-queue]** The kernel takes no further output of a link while it has so much to send. The rest waits in
// the process, which can therefore send urgent frames first. Bytes that are sent and not yet acknowledged do not count.
inline constexpr size_t kKernelUnsentBytesMax = size_t{128} << 10;

// What the budget knows about one connection.
struct SocketUse {
  SocketQueues queues;     // as last measured
  size_t unmeasured = 0;   // what it has sent and received since
  size_t tuned_size = 0;   // of its receive buffer before that was limited; 0 while the kernel tunes it
  size_t send_limit = 0;   // of its unsent output in the kernel; 0: none
  Micros cut_at = kNever;  // when its buffer became smaller than the window that the sender knows
  Micros resends_by = 0;   // it has lost packets, and its sender may wait until then to repeat them
  Micros limited_at = 0;   // when `tuned_size` was set
  Micros resumes_by = 0;   // the same as `resends_by`, for a sender that has only met a small window
  bool has_ended = false;  // see UnreadInput
  // It began with a small window, and has not sent enough to widen it.
  bool has_first_window = false;
};

class SocketBudget {
 public:
  void set_total(size_t bytes) { total_ = bytes; }  // 0: no budget
  [[nodiscard]] size_t total() const { return total_; }

  // Counts bytes that may have entered a queue. Returns whether it is time to measure again.
  [[nodiscard]] bool add_traffic(size_t bytes) { return (unmeasured_ += bytes) > unmeasured_max_; }
  // `busy` is the number of connections that have any of the queued bytes.
  void note_measurement(size_t queued, size_t busy);
  // Fast senders need at least this time to make memory short.
  [[nodiscard]] Micros time_to_fill() const;

  // While memory is short, busy connections are limited in ways that lose no packet.
  [[nodiscard]] bool is_short() const { return is_short_; }
  // The windows that were announced earlier have brought in too much, so clients are limited at once.
  [[nodiscard]] bool is_exhausted() const { return is_short_ && queued_ > exhausted_from(); }
  // Whether this client gets its share at once, even if it loses packets.
  [[nodiscard]] bool must_cut(const SocketUse& use) const;

  // These return 0 if the kernel chooses.
  [[nodiscard]] size_t first_receive_size(size_t connections) const;
  [[nodiscard]] size_t send_limit() const;  // of a client
  [[nodiscard]] size_t link_receive_size(const SocketUse& use, const ReceiveWindow& window) const;
  // `reading_bytes` is the input of a client that is being read, or else 0.
  [[nodiscard]] size_t client_receive_size(const SocketUse& use, const ReceiveWindow& window, size_t reading_bytes,
                                           Micros now) const;

 private:
  [[nodiscard]] size_t share() const;
  [[nodiscard]] size_t exhausted_from() const { return total_ / 2 * 3; }

  size_t total_ = 0;
  size_t unmeasured_ = 0;
  size_t unmeasured_max_ = SIZE_MAX;
  size_t queued_ = 0;
  size_t busy_ = 1;
  bool is_short_ = false;
};

}  // namespace chainring::io
