// A World whose Network has TLS, and clients that speak TLS on the same thread.
#pragma once

#include <memory>
#include <string>

#include "io/tls/credentials.h"
#include "io/tls/session.h"
#include "tests/io/support.h"

namespace chainring::io {

// Writes a new self-signed certificate for localhost and 127.0.0.1 and its key into the directory. It is valid between
// so many days from now. The options ask for no client certificate.
CertificateOptions write_certificate(const std::string& directory, int from_day = -1, int to_day = 30);

// A client whose calls never block.
class SecureClient {
 public:
  SecureClient(uint16_t port, std::string_view peer_secret);
  explicit SecureClient(uint16_t port);  // accepts any certificate

  // Sends the first record of the handshake, and nothing more until pump() is called.
  void say_hello();
  // Moves the bytes that can move now. Returns whether the handshake is done.
  bool pump();
  // These two take effect with the next pump(). REQUIRES: the handshake is done.
  void write(std::string_view bytes);
  void close();

  Client socket;
  TlsSession session;
  std::string leaving;  // records
  std::string text;     // decrypted
  bool failed = false;
  bool saw_closing_alert = false;

 private:
  void shake_hands();

  bool is_established_ = false;
};

// Its peer secret is "secret". It has no Unix sockets, because these are plain.
struct TlsWorld {
  explicit TlsWorld(NetworkOptions options = {});

  Network& net() { return world.net(); }
  void load_certificate();
  // A client with the peers' key whose handshake is done at both ends, and its id.
  std::pair<std::unique_ptr<SecureClient>, ConnId> accept_peer();
  // The value of a sample of /metrics, such as `chainring_tls_connections{by="peer_key"}`.
  [[nodiscard]] int64_t metric(std::string_view sample);
  [[nodiscard]] int64_t failures(std::string_view reason);
  [[nodiscard]] bool has_logged(std::string_view part) const;

  TempDirectory directory;
  MemoryLog credentials_log;
  TlsCredentials credentials{credentials_log, kMicrosPerMilli};
  World world;
  const uint16_t port;
};

}  // namespace chainring::io
