// The address of a server, and how a command connects and logs in there. Thread-safety: value types.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace chainring::client {

// The options of TLS, with the meanings that they have for redis-cli.
struct TlsOptions {
  // Every other option implies `enabled`, so that no password travels plain because --tls was forgotten.
  [[nodiscard]] bool is_used() const {
    return enabled || !cacert.empty() || !cert.empty() || !key.empty() || !sni.empty();
  }

  bool enabled = false;
  std::string cacert{};  // empty: the system's authorities are trusted
  std::string cert{};    // empty: the client shows no certificate
  std::string key{};     // empty: the key is in `cert`
  std::string sni{};     // the name that the server's certificate must have; empty: the host
};

struct RedisEndpoint {
  // The same login at another process.
  [[nodiscard]] RedisEndpoint at(std::string other_host, int64_t other_port) const {
    RedisEndpoint other = *this;
    other.host = std::move(other_host);
    other.port = static_cast<uint16_t>(other_port);
    return other;
  }

  std::string host;
  uint16_t port = 0;
  std::string password;  // empty, and no user: no AUTH is sent
  int db = 0;
  std::string user{};  // empty: the built-in user if one of `peer_secrets` fits, and otherwise the default user
  std::vector<std::string> peer_secrets{};  // the likeliest comes first; only the first four count
  TlsOptions tls{};
  std::string typed_options{};  // the names of those on the command line that a login by the peer secret does not use
};

}  // namespace chainring::client
