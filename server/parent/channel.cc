#include "server/parent/channel.h"

#include <sys/socket.h>

#include <cerrno>
#include <cstring>

#include "base/text.h"

namespace chainring::server {

SettingList to_list(const SettingValues& values) {
  SettingList list;
  for (const auto& [name, value] : values) list.insert(list.end(), {name, value});
  return list;
}

Result<std::pair<WorkerChannel, WorkerChannel>> WorkerChannel::open() {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) {
    return Status(ErrorCode::resource_exhausted, concat("cannot open a socket for a worker: ", std::strerror(errno)));
  }
  return std::pair(WorkerChannel(io::Fd(ends[0])), WorkerChannel(io::Fd(ends[1])));
}

bool WorkerChannel::send_bytes(std::string_view bytes) {
  ASSERT(bytes.size() <= kMessageBytesMax, "a message has each setting once, and their values are short");
  if (!is_open() || ::send(fd(), bytes.data(), bytes.size(), MSG_NOSIGNAL) >= 0) return true;
  return errno == EPIPE || errno == ECONNRESET;
}

std::string WorkerChannel::receive_bytes() {
  while (is_open()) {
    const ssize_t size = ::recv(fd(), nullptr, 0, MSG_PEEK | MSG_TRUNC);
    if (size < 0 && errno == ECONNRESET) continue;  // reported once, before the messages that the other end has left
    has_ended_ = size == 0;
    if (size <= 0) break;
    std::string bytes(static_cast<size_t>(size), '\0');
    if (::recv(fd(), bytes.data(), bytes.size(), 0) == size) return bytes;
  }
  return {};
}

}  // namespace chainring::server
