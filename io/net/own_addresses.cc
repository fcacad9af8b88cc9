#include "io/net/own_addresses.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <memory>

namespace chainring::io {
namespace {

bool is_link_local(const SocketAddress& address) {
  constexpr uint32_t kLinkLocalNet = 169 << 8 | 254;
  if (address.any.sa_family == AF_INET6) return IN6_IS_ADDR_LINKLOCAL(&address.v6.sin6_addr);
  return ntohl(address.v4.sin_addr.s_addr) >> 16 == kLinkLocalNet;
}

}  // namespace

std::string host_text(const SocketAddress& address) {
  char host[INET6_ADDRSTRLEN] = "";
  const void* const bytes =
      address.any.sa_family == AF_INET6 ? static_cast<const void*>(&address.v6.sin6_addr) : &address.v4.sin_addr;
  ::inet_ntop(address.any.sa_family, bytes, host, sizeof host);
  return host;
}

std::vector<std::string> own_addresses() {
  ifaddrs* list = nullptr;
  if (::getifaddrs(&list) != 0) return {};
  const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> owner(list, &::freeifaddrs);
  std::vector<std::string> hosts;
  for (const ifaddrs* entry = list; entry != nullptr; entry = entry->ifa_next) {
    if (entry->ifa_addr == nullptr || (entry->ifa_flags & IFF_UP) == 0) continue;
    SocketAddress address{};
    address.any.sa_family = entry->ifa_addr->sa_family;
    if (address.any.sa_family != AF_INET && address.any.sa_family != AF_INET6) continue;
    std::memcpy(&address, entry->ifa_addr, size_of(address));
    if (is_loopback(address) || is_link_local(address)) continue;
    if (std::string host = host_text(address); std::ranges::count(hosts, host) == 0) hosts.push_back(std::move(host));
  }
  return hosts;
}

std::vector<std::string> addresses_of(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &list) != 0) return {};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owner(list, &::freeaddrinfo);
  std::vector<std::string> hosts;
  for (const addrinfo* entry = list; entry != nullptr; entry = entry->ai_next) {
    if (entry->ai_family != AF_INET && entry->ai_family != AF_INET6) continue;
    SocketAddress address{};
    std::memcpy(&address, entry->ai_addr, std::min<size_t>(entry->ai_addrlen, sizeof address));
    hosts.push_back(host_text(address));
  }
  return hosts;
}

// Connecting a UDP socket only looks up the route.
std::optional<std::string> source_address(const SocketAddress& destination) {
  const Fd fd(::socket(destination.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  SocketAddress source{};
  socklen_t size = sizeof source;
  if (!fd.is_open() || ::connect(fd.number(), &destination.any, size_of(destination)) != 0 ||
      ::getsockname(fd.number(), &source.any, &size) != 0) {
    return std::nullopt;
  }
  return host_text(source);
}

}  // namespace chainring::io
