#include "io/net/socket_queues.h"

#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstring>

namespace chainring::io {

SocketQueues socket_queues(int fd) {
  std::array<uint32_t, SK_MEMINFO_VARS> figures{};
  socklen_t size = sizeof figures;
  if (::getsockopt(fd, SOL_SOCKET, SO_MEMINFO, figures.data(), &size) != 0) return {};
  // TCP has its output in the first of these figures, and a Unix socket in the second.
  const size_t sent = std::max(figures[SK_MEMINFO_WMEM_QUEUED], figures[SK_MEMINFO_WMEM_ALLOC]);
  return {figures[SK_MEMINFO_RMEM_ALLOC], sent, figures[SK_MEMINFO_RCVBUF], figures[SK_MEMINFO_DROPS]};
}

ReceiveWindow receive_window(int fd, const SocketQueues& queues) {
  // The C library's tcp_info ends before tcpi_rcv_wnd, which is the last of these words.
  std::array<uint32_t, 59> words{};
  socklen_t size = sizeof words;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, words.data(), &size) != 0) return {};
  tcp_info info{};
  std::memcpy(&info, words.data(), std::min(sizeof info, sizeof words));
  const size_t unused = queues.receive_size - std::min(queues.received, queues.receive_size);
  const size_t estimate = unused < queues.receive_size / 8 ? 0 : unused;
  return {size == sizeof words ? words.back() : estimate, info.tcpi_rcv_mss, info.tcpi_state != TCP_ESTABLISHED};
}

}  // namespace chainring::io
