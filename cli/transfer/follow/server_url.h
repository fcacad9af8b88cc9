// The address of the server that `chainring import --from` follows. Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "cli/cluster/redis_client.h"

namespace chainring::cli {

inline constexpr char kFromUserVariable[] = "CHAINRING_FROM_USER";
inline constexpr char kFromPasswordVariable[] = "CHAINRING_FROM_PASSWORD";

// Parses "redis://[[user]:password@]host[:port]". The user and the password may be percent-encoded. As for redis-cli,
// a single word before the @ is the password. No error quotes the URL, because it may hold a password.
[[nodiscard]] Result<RedisEndpoint> parse_server_url(std::string_view url);

// "host:port", for messages.
[[nodiscard]] std::string address_text(const RedisEndpoint& server);

}  // namespace chainring::cli
