// The IP addresses of this machine, as text without brackets and port. Thread-safety: safe.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "io/net/socket.h"

namespace chainring::io {

[[nodiscard]] std::string host_text(const SocketAddress& address);

// The addresses at which other machines may reach this one: those of all interfaces that are up, without loopback and
// link-local ones.
[[nodiscard]] std::vector<std::string> own_addresses();

// All addresses that the name stands for; none if it does not resolve. Blocks like look_up_host().
[[nodiscard]] std::vector<std::string> addresses_of(const std::string& host);

// The address that a connection to `destination` would come from; nullopt if there is no route. Sends nothing.
[[nodiscard]] std::optional<std::string> source_address(const SocketAddress& destination);

}  // namespace chainring::io
