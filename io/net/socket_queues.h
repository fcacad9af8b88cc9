// Asks the kernel what it holds for a socket. A failed call reports an empty socket.
//
// Thread-safety: any thread. Units: bytes.
#pragma once

#include <cstddef>
#include <cstdint>

namespace chainring::io {

// The figures include the kernel's overhead for each packet.
struct SocketQueues {
  size_t received = 0;
  size_t sent = 0;  // unsent or unacknowledged
  size_t receive_size = 0;
  uint32_t drops = 0;  // packets, since the connection was made
};
[[nodiscard]] SocketQueues socket_queues(int fd);

struct ReceiveWindow {
  size_t bytes = 0;  // that the other end may still send; an estimate before Linux 6.2
  size_t packet_bytes = 0;
  bool has_ended = false;  // the other end has closed or reset the connection
};
// REQUIRES: it is a TCP socket, and these are its queues.
[[nodiscard]] ReceiveWindow receive_window(int fd, const SocketQueues& queues);

}  // namespace chainring::io
