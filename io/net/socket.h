// Creates TCP sockets, which are non-blocking and closed on exec. Error messages name the address and say what to do.
//
// Thread-safety: pure functions over the system.
#pragma once

#include <netinet/in.h>

#include <optional>
#include <string>
#include <string_view>

#include "base/world/transport.h"
#include "io/fd.h"

namespace chainring::io {

// An IPv4 or IPv6 address with its port.
union SocketAddress {
  sockaddr any;
  sockaddr_in v4;
  sockaddr_in6 v6;
};

[[nodiscard]] socklen_t size_of(const SocketAddress& address);
inline constexpr int kListenBacklog = 4096;

// "host:port" with a numeric host; "[host]:port" for IPv6.
[[nodiscard]] std::string to_text(const SocketAddress& address);

// The address when `address.host` is numeric, else nullopt. Never blocks.
[[nodiscard]] std::optional<SocketAddress> numeric_address(const Address& address);
// Asks the system for the address of a host name; its port is 0. Blocks, for many seconds when no name server answers.
[[nodiscard]] Result<SocketAddress> look_up_host(const std::string& host);
[[nodiscard]] bool is_loopback(const SocketAddress& address);
[[nodiscard]] bool is_wildcard(const SocketAddress& address);  // 0.0.0.0 or ::
[[nodiscard]] bool is_localhost(std::string_view host);        // one of the names that always stand for loopback
// Whether this is a host name other than localhost, and stands for a loopback address here. Debian gives 127.0.1.1 to
// the machine's own name in /etc/hosts. Blocks when the host is a name.
[[nodiscard]] bool is_private_name(const std::string& host);
[[nodiscard]] uint16_t port_of(const SocketAddress& address);
[[nodiscard]] SocketAddress with_port(SocketAddress address, uint16_t port);

struct Listener {
  Fd fd;
  uint16_t port = 0;      // the port that was bound
  SocketAddress bound{};  // the same, with its host
  bool shared = false;    // other sockets listen on the same port
};
// Blocks when the host is a name.
[[nodiscard]] Result<Listener> open_listener(const Address& address);
// The same with SO_REUSEPORT: the system spreads new connections over all such sockets of the port, by a hash.
[[nodiscard]] Result<Listener> open_shared_listener(const Address& address);
// For a listening socket that the parent process has opened. A Unix socket has the port 0.
[[nodiscard]] Result<Listener> inherit_listener(Fd fd);

struct Accepted {
  Fd fd;
  std::string peer;            // "host:port"
  uint16_t listener_port = 0;  // set by the Acceptor
  bool is_tcp = true;          // or else it is a Unix socket
  bool is_local = true;        // see ConnOrigin
};
// nullopt with errno set when no connection is waiting, when the new one has failed already, or when the system has no
// room for it.
// `keepalive_seconds`: see NetworkOptions.
[[nodiscard]] std::optional<Accepted> accept_one(int listener, int keepalive_seconds);

// As in Redis: the first probe follows after so many seconds of silence, and three more at a third of that interval.
void keep_alive(int fd, int seconds);

// **[quick-retransmission]** TCP usually repeats a lost packet after 200 ms, and doubles that wait at each further
// loss. That is longer than an election timeout. A link between two processes of the cluster repeats it after 50 ms,
// and at first without doubling. Linux before 6.15 does only the latter. Clients may delay their acknowledgements for
// longer, so an accepted connection gets this only when it turns out to be a link. begin_connect() always sets it.
void retransmit_sooner(int fd);

// The sizes of the kernel's buffers, in bytes. If the system refuses a change, the buffer stays as it is.
[[nodiscard]] size_t receive_buffer_size(int fd);
// Sets the size for a TCP connection. The kernel does not tune it any more, until it is released.
void fix_receive_buffer(int fd, size_t bytes);
void release_receive_buffer(int fd);
// Sets the size with which the connections of a listener begin. It has no effect before Linux 5.14.
void set_first_receive_buffer(int listener, size_t bytes);
// The socket takes no more output while so much is unsent. A signal handler may call it.
void limit_unsent(int fd, bool is_tcp, size_t bytes);

// Starts to connect. The attempt has succeeded or
// failed once the socket becomes writable.
[[nodiscard]] Result<Fd> begin_connect(const SocketAddress& address);
// Whether begin_connect() has succeeded. REQUIRES: the socket has become writable.
[[nodiscard]] bool is_connected(int fd);

}  // namespace chainring::io
