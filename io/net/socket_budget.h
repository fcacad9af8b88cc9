// Divides a number of bytes among the socket buffers of all connections [socket-budget].
//
// A TCP window cannot shrink without dropping packets. So every buffer starts small, and grows when its
// connection fills it. A buffer shrinks only if it is idle while others lack memory. Each buffer counts with what the
// kernel may hold, and with one read or send of the process.
//
// Thread-safety: none; belongs to one Network. Units: bytes.
#pragma once

#include <cstddef>

#include "base/time.h"

namespace chainring::io {

// Every buffer has this size even if the budget is used up, so that every connection makes progress.
inline constexpr size_t kSocketBufferBytesMin = 4096;
// The kernel takes no further output of a TCP connection while it has so much to send [short-send-queue].
inline constexpr size_t kKernelUnsentBytesMax = size_t{128} << 10;

// One direction of a socket.
struct SocketBuffer {
  size_t size = 0;     // 0: the kernel chooses it
  size_t granted = 0;  // what counts against the budget
  Micros busy_at = 0;  // when its connection last asked for more
};

class SocketBudget {
 public:
  // Who asks decides how much of the budget may be used up.
  enum class Claim { newcomer, client, link };

  void set_total(size_t bytes) { total_ = bytes; }  // 0: no budget
  [[nodiscard]] size_t total() const { return total_; }

  // `size` is what the kernel has given the buffer. REQUIRES: buffer.size == 0, size > 0.
  void add(SocketBuffer& buffer, size_t size);
  void remove(SocketBuffer& buffer);  // no effect if it was not added
  // Raises the size towards `wanted`, and returns whether it has changed. REQUIRES: the buffer was added.
  [[nodiscard]] bool grow(SocketBuffer& buffer, size_t wanted, Claim claim);
  // REQUIRES: size <= buffer.size.
  void shrink(SocketBuffer& buffer, size_t size);

  // Whether idle buffers should shrink, and to what size.
  [[nodiscard]] bool is_short() const { return granted_ > pool() / 4; }
  [[nodiscard]] size_t idle_size() const;
  // One connection cannot use a larger receive buffer without starving the others.
  [[nodiscard]] size_t receive_size_max() const;

 private:
  [[nodiscard]] size_t pool() const;  // what the smallest sizes leave
  [[nodiscard]] size_t left_of(size_t part) const { return part > granted_ ? part - granted_ : 0; }
  [[nodiscard]] size_t available(const SocketBuffer& buffer, Claim claim) const;

  size_t total_ = 0;
  size_t granted_ = 0;
  size_t buffers_ = 0;
};

}  // namespace chainring::io
