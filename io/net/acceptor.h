// The listening sockets of a Network.
//
// Thread-safety: none; belongs to its Network.
#pragma once

#include <functional>
#include <list>

#include "base/log.h"
#include "io/net/socket.h"
#include "io/poller.h"

namespace chainring::io {

class Acceptor {
 public:
  // Takes a new connection, and returns whether it is surplus (Transport::is_surplus()).
  using Taker = std::function<bool(Accepted)>;

  // All references outlive it.
  Acceptor(Poller& poller, Log& log, const int& keepalive_seconds, Taker take)
      : poller_(poller), log_(log), keepalive_seconds_(keepalive_seconds), take_(std::move(take)) {}

  void add(Fd listener, uint16_t port);
  // The same for a Unix socket at `path`. As in Redis, its clients have the address "path:0".
  void add_file(Listener listener, uint16_t port, std::string_view path);
  void clear() { sockets_.clear(); }
  void remove(uint16_t port) {
    sockets_.remove_if([port](const Socket& socket) { return socket.port == port; });
  }
  // For all listeners, including later ones; see io::set_first_receive_buffer().
  void set_first_receive_buffer(size_t bytes);

  // Accepting pauses while the system has no room for connections. When resume() is due; kNever without a pause.
  [[nodiscard]] Micros paused_until() const { return paused_until_; }
  void resume();

 private:
  struct Socket {
    Fd fd;
    uint16_t port = 0;
    std::optional<Watch> watch;
    std::string peer;        // the address of all its clients; empty: each has its own
    bool is_common = false;  // other processes accept from the same socket
  };

  void accept_pending(const Socket& socket);
  void pause(int error);

  Poller& poller_;
  Log& log_;
  const int& keepalive_seconds_;
  const Taker take_;
  std::list<Socket> sockets_;
  size_t first_receive_bytes_ = 0;  // 0: the system's default
  Micros paused_until_ = kNever;
  Micros next_warning_at_ = 0;
};

}  // namespace chainring::io
