// Connections between processes of one machine go by Unix sockets instead of TCP. That takes a sixth off the processor
// time of a write on three copies, and as much off its latency.
//
// A process that listens on a TCP address also listens on a name in the system's abstract namespace, which is made of
// that address. Processes in other network namespaces, as in most containers, do not see it and use TCP.
//
// Thread-safety: pure functions over the system.
#pragma once

#include <sys/un.h>

#include <string>

#include "io/fd.h"
#include "io/net/socket.h"

namespace chainring::io {

// A stream socket that is non-blocking and closed on exec. Not open when the system refuses.
[[nodiscard]] Fd open_unix_socket();

// `bound`: as the TCP socket got it. Not open when the system refuses; everybody uses TCP then.
[[nodiscard]] Fd listen_locally(const SocketAddress& bound);

// Whether a process of this user may stand for an address: one of our own user, or of root. Anybody else could take the
// name of a free port, and keep it.
[[nodiscard]] bool is_trusted(uid_t user);
// Connects at once. Not open when `to` is no address of this machine, or when nobody who is trusted listens there in
// this way.
[[nodiscard]] Fd connect_locally(const SocketAddress& to, bool (*trusts)(uid_t) = is_trusted);

// "host:port" of an accepted connection's other end, as if it had come by TCP.
[[nodiscard]] std::string local_peer(const sockaddr_un& name, socklen_t size);

}  // namespace chainring::io
