#include "io/net/socket.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>

#include "base/host_port.h"
#include "base/text.h"
#include "io/net/local_socket.h"
#include "io/net/socket_budget.h"

namespace chainring::io {
namespace {

constexpr int kLinkKeepAliveSeconds = 300;  // for connections that this process opens; these have their own heartbeats
constexpr int kKeepAliveProbes = 3;
constexpr int kReceiveBufferLock = 2;  // SOCK_RCVBUF_LOCK

void set_option(int fd, int level, int option, int value) {
  // An option that the system refuses costs speed, not correctness.
  static_cast<void>(::setsockopt(fd, level, option, &value, sizeof value));
}

// Returns -1 if the system does not have the option.
int socket_option(int fd, int option) {
  int value = 0;
  socklen_t size = sizeof value;
  return ::getsockopt(fd, SOL_SOCKET, option, &value, &size) == 0 ? value : -1;
}

void tune(int fd, int keepalive_seconds) {
  set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  if (keepalive_seconds != 0) keep_alive(fd, keepalive_seconds);
}

// Chooses the first IPv4 address, or else the first address. Servers bind to IPv4 by default, and "localhost" has both.
Result<SocketAddress> resolve(const std::string& host, int flags) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* list = nullptr;
  const int error = ::getaddrinfo(host.c_str(), nullptr, &hints, &list);
  if (error != 0) {
    return Status(ErrorCode::invalid_argument, concat("cannot find the host '", host, "': ", ::gai_strerror(error)));
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(list, &::freeaddrinfo);
  const addrinfo* chosen = nullptr;
  for (const addrinfo* entry = list; entry != nullptr; entry = entry->ai_next) {
    if (entry->ai_family != AF_INET && entry->ai_family != AF_INET6) continue;
    if (chosen == nullptr || (entry->ai_family == AF_INET && chosen->ai_family != AF_INET)) chosen = entry;
  }
  if (chosen == nullptr) {
    return Status(ErrorCode::invalid_argument, concat("the host '", host, "' has no Internet address"));
  }
  SocketAddress address{};
  std::memcpy(&address, chosen->ai_addr, std::min<size_t>(chosen->ai_addrlen, sizeof address));
  return address;
}

Status listen_error(const Address& address, int error) {
  const std::string where = concat("cannot listen on ", host_port(address.host, address.port), ": ");
  switch (error) {
    case EADDRINUSE:
      return Status(
          ErrorCode::already_exists,
          concat(where,
                 "the port is in use by another process; stop that one (`ss -ltnp` shows it) or choose another port"));
    case EACCES:
      return Status(ErrorCode::permission_denied,
                    concat(where, "permission denied; ports below 1024 need privileges, choose another port"));
    case EADDRNOTAVAIL:
      return Status(ErrorCode::invalid_argument, concat(where, "this machine has no such address; check bind"));
    default:
      return Status(ErrorCode::io_error, concat(where, std::strerror(error)));
  }
}

Result<Listener> listen_at(const Address& address, bool shared) {
  const Result<SocketAddress> found = resolve(address.host, AI_PASSIVE);
  if (!found) {
    return Status(found.status().code(), concat("cannot listen on ", host_port(address.host, address.port), ": ",
                                                found.status().message(), "; check bind"));
  }
  const SocketAddress wanted = with_port(*found, address.port);
  Fd fd(::socket(wanted.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!fd.is_open()) return listen_error(address, errno);
  set_option(fd.number(), SOL_SOCKET, SO_REUSEADDR, 1);  // a restart must not wait for connections in TIME_WAIT
  if (shared) set_option(fd.number(), SOL_SOCKET, SO_REUSEPORT, 1);
  if (::bind(fd.number(), &wanted.any, size_of(wanted)) != 0) return listen_error(address, errno);
  if (::listen(fd.number(), kListenBacklog) != 0) return listen_error(address, errno);
  SocketAddress bound{};
  socklen_t size = sizeof bound;
  if (::getsockname(fd.number(), &bound.any, &size) != 0) return listen_error(address, errno);
  return Listener{std::move(fd), port_of(bound), bound, shared};
}

Status connect_error(const SocketAddress& address, int error) {
  return Status(ErrorCode::unavailable, concat("cannot connect to ", to_text(address), ": ", std::strerror(error)));
}

}  // namespace

socklen_t size_of(const SocketAddress& address) {
  return address.any.sa_family == AF_INET6 ? sizeof address.v6 : sizeof address.v4;
}

std::string to_text(const SocketAddress& address) {
  char host[INET6_ADDRSTRLEN] = "";
  if (address.any.sa_family == AF_INET6) {
    ::inet_ntop(AF_INET6, &address.v6.sin6_addr, host, sizeof host);
    return concat('[', host, "]:", ntohs(address.v6.sin6_port));
  }
  ::inet_ntop(AF_INET, &address.v4.sin_addr, host, sizeof host);
  return concat(host, ':', ntohs(address.v4.sin_port));
}

uint16_t port_of(const SocketAddress& address) {
  return ntohs(address.any.sa_family == AF_INET6 ? address.v6.sin6_port : address.v4.sin_port);
}

SocketAddress with_port(SocketAddress address, uint16_t port) {
  (address.any.sa_family == AF_INET6 ? address.v6.sin6_port : address.v4.sin_port) = htons(port);
  return address;
}

std::optional<SocketAddress> numeric_address(const Address& address) {
  const Result<SocketAddress> parsed = resolve(address.host, AI_NUMERICHOST);
  if (!parsed) return std::nullopt;
  return with_port(*parsed, address.port);
}

Result<SocketAddress> look_up_host(const std::string& host) {
  Result<SocketAddress> found = resolve(host, 0);
  if (found) return found;
  return Status(found.status().code(),
                concat(found.status().message(), "; check the name, /etc/hosts and the name server"));
}

bool is_loopback(const SocketAddress& address) {
  if (address.any.sa_family == AF_INET6) {
    const in6_addr& host = address.v6.sin6_addr;  // a listener on :: sees IPv4 clients as ::ffff:a.b.c.d
    return IN6_IS_ADDR_LOOPBACK(&host) || (IN6_IS_ADDR_V4MAPPED(&host) && host.s6_addr[12] == IN_LOOPBACKNET);
  }
  return ntohl(address.v4.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
}

bool is_wildcard(const SocketAddress& address) {
  if (address.any.sa_family == AF_INET6) return IN6_IS_ADDR_UNSPECIFIED(&address.v6.sin6_addr);
  return address.v4.sin_addr.s_addr == INADDR_ANY;
}

bool is_localhost(std::string_view host) { return host.starts_with("localhost") || host.ends_with("localhost"); }

bool is_private_name(const std::string& host) {
  if (is_localhost(host) || numeric_address({host, 0})) return false;
  const Result<SocketAddress> found = look_up_host(host);
  return found.ok() && is_loopback(*found);
}

Result<Listener> open_listener(const Address& address) { return listen_at(address, false); }

Result<Listener> open_shared_listener(const Address& address) { return listen_at(address, true); }

Result<Listener> inherit_listener(Fd fd) {
  SocketAddress bound{};
  socklen_t size = sizeof bound;
  int shared = 0;
  socklen_t shared_size = sizeof shared;
  if (::getsockname(fd.number(), &bound.any, &size) != 0 ||
      ::getsockopt(fd.number(), SOL_SOCKET, SO_REUSEPORT, &shared, &shared_size) != 0) {
    return Status(ErrorCode::io_error, concat("cannot use an inherited listening socket: ", std::strerror(errno)));
  }
  if (bound.any.sa_family == AF_UNIX) return Listener{.fd = std::move(fd), .shared = true};
  return Listener{std::move(fd), port_of(bound), bound, shared != 0};
}

void keep_alive(int fd, int seconds) {
  set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, seconds);
  set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, std::max(seconds / kKeepAliveProbes, 1));
  set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, kKeepAliveProbes);
}

void retransmit_sooner(int fd) {
  constexpr int kLeastTimeout = 45;     // TCP_RTO_MIN_US
  constexpr int kLeastMicros = 50'000;  // an earlier release or kernel delays its acknowledgements by 40 ms
  set_option(fd, IPPROTO_TCP, kLeastTimeout, kLeastMicros);
  set_option(fd, IPPROTO_TCP, TCP_THIN_LINEAR_TIMEOUTS, 1);
}

size_t receive_buffer_size(int fd) { return static_cast<size_t>(std::max(socket_option(fd, SO_RCVBUF), 0)); }

void fix_receive_buffer(int fd, size_t bytes) {
  const int half = static_cast<int>(bytes / 2);  // the kernel doubles it
  set_option(fd, SOL_SOCKET, SO_RCVBUF, half);
  if (receive_buffer_size(fd) < bytes - 1) {
    // net.core.rmem_max is often only 208 KiB. It does not apply when the kernel makes room for a low-water mark.
    release_receive_buffer(fd);
    set_option(fd, SOL_SOCKET, SO_RCVLOWAT, half);
    set_option(fd, SOL_SOCKET, SO_RCVLOWAT, 1);
    set_option(fd, SOL_SOCKET, SO_BUF_LOCK, kReceiveBufferLock);
  }
  // Otherwise the window keeps its first limit. After a low clamp, it would stay smaller than the sender's packets.
  set_option(fd, IPPROTO_TCP, TCP_WINDOW_CLAMP, static_cast<int>(std::max(bytes, kUsualBufferBytes)));
}

void release_receive_buffer(int fd) { set_option(fd, SOL_SOCKET, SO_BUF_LOCK, 0); }

// With a fixed size, the handshake would choose a window scale that keeps the window small for ever.
void set_first_receive_buffer(int listener, size_t bytes) {
  if (socket_option(listener, SO_BUF_LOCK) < 0) return;
  set_option(listener, SOL_SOCKET, SO_RCVBUF, static_cast<int>(bytes / 2));
  release_receive_buffer(listener);
}

void limit_unsent(int fd, bool is_tcp, size_t bytes) {
  if (is_tcp) return set_option(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, static_cast<int>(bytes));
  set_option(fd, SOL_SOCKET, SO_SNDBUF, static_cast<int>(bytes));
}

std::optional<Accepted> accept_one(int listener, int keepalive_seconds) {
  union {
    SocketAddress address;
    sockaddr_un name;
  } peer{};
  socklen_t size = sizeof peer;
  Accepted accepted;
  do {
    accepted.fd = Fd(::accept4(listener, &peer.address.any, &size, SOCK_NONBLOCK | SOCK_CLOEXEC));
  } while (!accepted.fd.is_open() && errno == EINTR);
  if (!accepted.fd.is_open()) return std::nullopt;
  const bool is_local = peer.address.any.sa_family == AF_UNIX;
  accepted.peer = is_local ? local_peer(peer.name, size) : to_text(peer.address);
  accepted.is_tcp = !is_local;
  accepted.is_local = is_local || is_loopback(peer.address);
  if (!is_local) tune(accepted.fd.number(), keepalive_seconds);
  return accepted;
}

Result<Fd> begin_connect(const SocketAddress& address) {
  Fd fd(::socket(address.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!fd.is_open()) return connect_error(address, errno);
  tune(fd.number(), kLinkKeepAliveSeconds);
  retransmit_sooner(fd.number());  // after the first round trip, the timeout would shrink only gradually
  if (::connect(fd.number(), &address.any, size_of(address)) != 0 && errno != EINPROGRESS) {
    return connect_error(address, errno);
  }
  return fd;
}

bool is_connected(int fd) {
  int error = 0;
  socklen_t size = sizeof error;
  return ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0;
}

}  // namespace chainring::io
