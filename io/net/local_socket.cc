#include "io/net/local_socket.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <optional>
#include <string_view>

#include "base/text.h"

namespace chainring::io {
namespace {

constexpr std::string_view kListens = "chainring/";
constexpr std::string_view kConnects = "chainring>";

struct Name {
  sockaddr_un address{};
  socklen_t size = 0;
  [[nodiscard]] const sockaddr* any() const { return reinterpret_cast<const sockaddr*>(&address); }
};

// A name that begins with a zero byte stands for no file. It is gone with the last descriptor.
Name name_of(std::string_view prefix, std::string_view text) {
  const std::string name = concat(prefix, text);
  Name made;
  made.address.sun_family = AF_UNIX;
  std::copy(name.begin(), name.end(), made.address.sun_path + 1);
  made.size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  return made;
}

SocketAddress every_address_like(const SocketAddress& address) {
  SocketAddress every{};
  every.any.sa_family = address.any.sa_family;
  return with_port(every, port_of(address));
}

// Only an address of its own lets a machine bind a socket.
bool is_own(const SocketAddress& address) {
  const Fd fd(::socket(address.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const SocketAddress any_port = with_port(address, 0);
  return fd.is_open() && ::bind(fd.number(), &any_port.any, size_of(any_port)) == 0;
}

// Of the process that listens.
std::optional<uid_t> user_of_peer(int fd) {
  ucred peer{};
  socklen_t size = sizeof peer;
  if (::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return std::nullopt;
  return peer.uid;
}

}  // namespace

Fd open_unix_socket() { return Fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)); }

bool is_trusted(uid_t user) { return user == 0 || user == ::geteuid(); }

Fd listen_locally(const SocketAddress& bound) {
  const Name name = name_of(kListens, to_text(bound));
  Fd fd = open_unix_socket();
  const bool listens =
      fd.is_open() && ::bind(fd.number(), name.any(), name.size) == 0 && ::listen(fd.number(), kListenBacklog) == 0;
  return listens ? std::move(fd) : Fd();
}

Fd connect_locally(const SocketAddress& to, bool (*trusts)(uid_t)) {
  static std::atomic<uint32_t> last_number = 0;
  if (!is_own(to)) return Fd();
  for (const SocketAddress& bound : {to, every_address_like(to)}) {
    Fd fd = open_unix_socket();
    if (!fd.is_open()) return Fd();
    // The other end learns from this name at which address it was found.
    const std::string own = to_text(with_port(to, 0));
    const Name from = name_of(kConnects, concat(own, '/', ::getpid(), '/', ++last_number));
    const Name listener = name_of(kListens, to_text(bound));
    const bool connected =
        ::bind(fd.number(), from.any(), from.size) == 0 && ::connect(fd.number(), listener.any(), listener.size) == 0;
    const std::optional<uid_t> user = connected ? user_of_peer(fd.number()) : std::nullopt;
    if (user && trusts(*user)) return fd;
  }
  return Fd();
}

std::string local_peer(const sockaddr_un& name, socklen_t size) {
  const size_t before = offsetof(sockaddr_un, sun_path) + 1;
  const std::string_view text(name.sun_path + 1, size > before ? size - before : 0);
  if (!text.starts_with(kConnects)) return "127.0.0.1:0";
  return std::string(text.substr(kConnects.size(), text.find('/') - kConnects.size()));
}

}  // namespace chainring::io
