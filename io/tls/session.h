// One end of a TLS connection [tls-in-io]. It turns records into text and back, and does no I/O: OpenSSL reads from and
// writes to the caller's memory. An idle connection keeps no buffer. Renegotiation is refused, and so are more than
// kKeyUpdatesMax key updates at once.
//
// Creating a session is cheap. The first shake_hands() does the setup, so that it happens beside the event loop.
//
// Thread-safety: none, but a session may pass from one thread to another between calls.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "io/tls/context.h"
#include "io/tls/peer_key.h"

struct ssl_st;

namespace chainring::io {

struct Certificates;

inline constexpr size_t kRecordHeaderBytes = 5;
inline constexpr size_t kRecordTextBytesMax = size_t{16} * 1024;

// The size of a record, with its header. REQUIRES: `bytes` begin with that header.
[[nodiscard]] inline size_t record_size(std::string_view bytes) {
  return kRecordHeaderBytes + size_t{static_cast<unsigned char>(bytes[3])} * 256 + static_cast<unsigned char>(bytes[4]);
}

struct TlsFailure {
  // The labels of the metric tls_handshakes_failed.
  enum class Reason : uint8_t { certificate, peer_key, timeout, closed, protocol, count_ };

  Reason reason = Reason::protocol;
  std::string text;  // for the operator; "it" is the other end
};

class TlsSession {
 public:
  // An accepted session fails if the records of one receive have more key updates than this. Each takes as long as ten
  // small records, and no limit on requests would see them.
  static constexpr int kKeyUpdatesMax = 4;

  enum class Side { dials, accepts };
  enum class Progress { needs_input, done, failed };
  enum class ClientCertificate { ignored, optional, required };
  struct Decrypted {
    enum class End { none, closed, failed };  // closed: the other end has said that it sends no more
    size_t bytes = 0;
    End end = End::none;
  };

  // Both ends prove that they have the key, and neither has a certificate [peers-by-key].
  TlsSession(Side side, PeerKey key);
  // Accepts with the certificate of the context.
  TlsSession(TlsContext context, ClientCertificate client_certificate);
  // Dials a server whose certificate must have this name or IP address, if the context verifies certificates.
  TlsSession(TlsContext context, std::string host);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Removes from `arrived` what the handshake needs, and appends to `leaving` what is to be sent, also after a failure.
  // It may take milliseconds, and may read files of tls-ca-cert-dir.
  [[nodiscard]] Progress shake_hands(std::string_view& arrived, std::string& leaving);

  // REQUIRES for the following: the handshake is done.

  // Decrypts at most one record. It removes from `arrived` what it uses, and keeps an incomplete record. Call it again
  // while `arrived` is not empty or has_text(). REQUIRES: `space` is not empty.
  [[nodiscard]] Decrypted decrypt(std::string_view& arrived, std::span<char> space);
  [[nodiscard]] bool has_text() const;
  // Returns false if the session has failed. REQUIRES: `text` is not empty.
  [[nodiscard]] bool encrypt(std::string_view text, std::string& leaving);
  // Appends the alert which says that this end sends no more.
  void close(std::string& leaving);
  // Whether the client of this accepted session may stay under these settings [stricter-reaches-all]. It reads no file
  // and verifies no signature.
  [[nodiscard]] bool meets(const Certificates& present, ClientCertificate demand) const;

  [[nodiscard]] bool has_peer_key() const { return peer_key_.has_value(); }
  // OpenSSL's state, for io/tls/last_record.h. This object owns it.
  [[nodiscard]] ssl_st* state() const { return ssl_.get(); }
  // Why the last call failed.
  [[nodiscard]] const TlsFailure& failure() const { return failure_; }

 private:
  struct Callbacks;

  [[nodiscard]] bool set_up();
  [[nodiscard]] bool name_host();
  void note_failure();

  const Side side_;
  TlsContext context_;
  const std::optional<PeerKey> peer_key_;
  const std::string host_;
  const ClientCertificate client_certificate_ = ClientCertificate::ignored;
  std::unique_ptr<ssl_st, void (*)(ssl_st*)> ssl_;
  std::string_view arrived_;        // these two are set only during a call
  std::string* leaving_ = nullptr;  // nullptr while it decrypts
  std::string unsent_answers_;
  int key_updates_ = 0;  // since decrypt() last used up its records
  TlsFailure failure_;
};

}  // namespace chainring::io
