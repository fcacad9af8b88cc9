// The client's side of a TLS connection, for the operator's commands. Its calls wait, and each wait is bounded.
//
// Thread-safety: none; one owner. The socket is not owned and outlives it.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"

namespace chainring::io {

class TlsSession;

struct TlsClientOptions {
  // With a secret (see peer::PeerSecrets), both ends prove that they have the peers' key [peers-by-key]. The other
  // fields have no effect then.
  std::optional<std::string> peer_secret = {};

  // The name or IP address that the server's certificate must have. A name is also sent to the server (SNI).
  std::string host = {};
  // The authorities that may have signed the server's certificate. If both are empty, the system's are trusted.
  std::string ca_file = {};
  std::string ca_dir = {};
  // With false, any certificate is accepted.
  bool verifies = true;
  // The client's own certificate; may be empty. An empty key_file means that the key is in cert_file.
  std::string cert_file = {};
  std::string key_file = {};
};

class TlsClient {
 public:
  // Runs the handshake on a connected socket, which may be blocking or not. After an error the socket is of no use.
  // The code of an error is
  // - invalid_argument if a file of the options cannot be used,
  // - permission_denied if one end has refused the other's key or certificate (another secret needs a new socket),
  // - unavailable if the server closes the connection, does not speak TLS or does not answer within `timeout`.
  // With TLS 1.3 a server refuses the client's certificate only after this call, so exchange() reports that.
  [[nodiscard]] static Result<std::unique_ptr<TlsClient>> start(int socket, const TlsClientOptions& options,
                                                                Millis timeout);
  ~TlsClient();
  TlsClient(const TlsClient&) = delete;
  TlsClient& operator=(const TlsClient&) = delete;

  // Waits for at most `wait` (negative: without a limit) until bytes can move. Then it removes from `out` what the
  // socket has taken, and appends to `in` what has come. Returns whether any bytes moved, even a part of a record
  // that shows in neither. The code of an error is permission_denied if the server refused the client's certificate,
  // and otherwise outcome_unknown. Bytes that came before an error are returned first.
  // REQUIRES: `out` begins with the bytes that the last call has left in it, because some are encrypted already.
  [[nodiscard]] Result<bool> exchange(std::string_view& out, std::string& in, Millis wait);

 private:
  TlsClient(int socket, std::unique_ptr<TlsSession> session);
  [[nodiscard]] Status shake_hands(Millis timeout);
  [[nodiscard]] Result<bool> move_records(Millis wait);

  const int socket_;
  const std::unique_ptr<TlsSession> session_;
  std::string arrived_;        // records that are not decrypted yet
  std::string leaving_;        // records that the socket has not taken yet
  size_t leaving_covers_ = 0;  // how many bytes of the caller's `out` these hold
  Status failure_;
};

}  // namespace chainring::io
