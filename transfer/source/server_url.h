// The address of the server that `chainring import --from` follows. Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/redis_client.h"

namespace chainring::transfer {

inline constexpr char kFromUserVariable[] = "CHAINRING_FROM_USER";
inline constexpr char kFromPasswordVariable[] = "CHAINRING_FROM_PASSWORD";

// Parses "redis://[[user]:password@]host[:port]", or the same with rediss:// for TLS. The user and the password may be
// percent-encoded. `user` and `password` come from the environment, and count where the URL has none. A single word
// before the @ is the user if the environment has only a password. Otherwise it is the password, as for redis-cli.
// No error quotes the URL, because it may hold a password.
[[nodiscard]] Result<client::RedisEndpoint> parse_server_url(std::string_view url, const std::string& user,
                                                             const std::string& password);

// Parses the setting standby-of: "redis://host[:port],host...", or the same with rediss://. The default port is that of
// a router. Each endpoint gets the login and the certificates of `login`.
[[nodiscard]] Result<std::vector<client::RedisEndpoint>> parse_cluster_url(std::string_view url,
                                                                           client::RedisEndpoint login);

// Whether it has only the characters of names and addresses, which are safe in a shell.
[[nodiscard]] bool is_valid_host(std::string_view host);

// "host:port", for messages.
[[nodiscard]] std::string address_text(const client::RedisEndpoint& server);

}  // namespace chainring::transfer
