#include "io/net/acceptor.h"

#include <cerrno>
#include <cstring>

#include "base/text.h"
#include "io/real_clock.h"

namespace chainring::io {
namespace {

constexpr int kAcceptedPerTurnMax = 64;
constexpr int kSurplusPerTurnMax = 2;  // of one listener; they are closed at the end of the turn
constexpr Micros kAcceptPause = 100 * kMicrosPerMilli;
constexpr Micros kAcceptWarningInterval = 10 * kMicrosPerSecond;

// Whether accept() failed because the system has no room for one more connection.
bool lacks_resources(int error) { return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM; }

}  // namespace

void Acceptor::add(Fd listener, uint16_t port) {
  const int fd = listener.number();
  if (first_receive_bytes_ != 0) io::set_first_receive_buffer(fd, first_receive_bytes_);
  Socket& socket = sockets_.emplace_back();
  socket.fd = std::move(listener);
  socket.port = port;
  socket.watch.emplace(poller_, fd, [this, &socket](int) { accept_pending(socket); }).set(EV_READ);
}

void Acceptor::add_file(Listener listener, uint16_t port, std::string_view path) {
  add(std::move(listener.fd), port);
  sockets_.back().peer = concat(path, ":0");
  sockets_.back().is_common = listener.shared;
}

void Acceptor::set_first_receive_buffer(size_t bytes) {
  if (std::exchange(first_receive_bytes_, bytes) == bytes) return;
  for (const Socket& socket : sockets_) io::set_first_receive_buffer(socket.fd.number(), bytes);
}

void Acceptor::accept_pending(const Socket& socket) {
  int surplus = 0;
  for (int i = 0; i < kAcceptedPerTurnMax && surplus < kSurplusPerTurnMax; ++i) {
    std::optional<Accepted> accepted = accept_one(socket.fd.number(), keepalive_seconds_);
    if (!accepted) {
      if (errno == EAGAIN || errno == EWOULDBLOCK) return;
      if (lacks_resources(errno)) return pause(errno);
      continue;  // an error of the new connection, which is gone (accept(2), "Error handling")
    }
    accepted->listener_port = socket.port;
    if (!socket.peer.empty()) accepted->peer = socket.peer;
    if (take_(*std::move(accepted))) ++surplus;
    if (socket.is_common) return;  // or else the process that wakes first would take all waiting clients
  }
}

// A listener that cannot accept stays ready. Without this pause the loop would spin.
void Acceptor::pause(int error) {
  for (Socket& socket : sockets_) socket.watch->set(0);
  const Micros now = read_mono();
  paused_until_ = now + kAcceptPause;
  if (now < next_warning_at_) return;
  next_warning_at_ = now + kAcceptWarningInterval;
  const bool lacks_files = error == EMFILE || error == ENFILE;
  log_.warning(concat("cannot accept connections for now: ", std::strerror(error),
                      lacks_files ? "; raise the limit of open files (ulimit -n) or lower maxclients" : ""));
}

[[gnu::noinline]] void Acceptor::resume() {
  paused_until_ = kNever;
  for (Socket& socket : sockets_) socket.watch->set(EV_READ);
}

}  // namespace chainring::io
