// What a process uses for TLS at present: its certificates, the peers' keys, and which connections must be encrypted.
// It also counts the handshakes. The Networks of one event loop share it.
//
// **[certificates-reload]** A process reads its certificate, its key and the authorities at its start, at each CONFIG
// SET of their settings, and when the files have changed. A new certificate does not affect open connections. Files
// that cannot be used make a start or a CONFIG SET fail. A running process keeps the previous ones, and tries changed
// files again.
//
// Thread-safety: none; it belongs to one event loop. The Log is not owned and outlives it.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/metrics/metrics.h"
#include "base/world/tls_state.h"
#include "io/real_clock.h"
#include "io/tls/certificates.h"
#include "io/tls/peer_key.h"
#include "io/tls/session.h"

namespace chainring::io {

class CertificateWatch;

class TlsCredentials {
 public:
  // It looks at the files of the certificates once in each `watch_interval`.
  explicit TlsCredentials(Log& log, Micros watch_interval = kMicrosPerSecond, Now (*clocks)() = read_clocks);
  ~TlsCredentials();
  TlsCredentials(const TlsCredentials&) = delete;
  TlsCredentials& operator=(const TlsCredentials&) = delete;

  // Reads the files now, and again whenever they change [certificates-reload]. After an error nothing has changed. A
  // certificate that is not valid now is an error only if the present one is valid.
  [[nodiscard]] Status load(const CertificateOptions& options);
  // For settings that have changed already. If the files cannot be used, it logs that, keeps the present certificates,
  // and tries again later. tls-auth-clients takes effect in any case.
  void follow(const CertificateOptions& options);
  // Takes what was loaded because the files have changed. It takes a certificate that was refused for its dates as soon
  // as that is valid, or the present one is not. Call it in each turn.
  void refresh();
  [[nodiscard]] const CertificateOptions& options() const { return options_; }
  // nullptr: clients cannot use TLS.
  [[nodiscard]] TlsContext context() const { return certificates_ ? certificates_->context : nullptr; }
  [[nodiscard]] TlsSession::ClientCertificate client_certificate() const;
  // Whether a client may keep this established session [stricter-reaches-all].
  [[nodiscard]] bool admits(const TlsSession& session, TlsSession::ClientCertificate demand) const {
    return !certificates_ || session.meets(*certificates_, demand);
  }
  // It grows whenever the certificates or their options change.
  [[nodiscard]] uint64_t revision() const { return revision_; }
  [[nodiscard]] TlsState state() const;

  // The secrets that peers may have, the preferred one first.
  void set_peer_secrets(std::vector<std::string> secrets);
  [[nodiscard]] const std::vector<PeerKey>& peer_keys() const { return peer_keys_; }

  // Whether dialled TCP connections use the peers' key (tls-cluster).
  void set_encrypts_links(bool encrypts) { encrypts_links_ = encrypts; }
  [[nodiscard]] bool encrypts_links() const { return encrypts_links_; }
  // Whether accepted TCP connections may be plain [one-port].
  void set_accepts_plain(bool accepts) { accepts_plain_ = accepts; }
  [[nodiscard]] bool accepts_plain() const { return accepts_plain_; }

  void count_handshake() { ++handshakes_; }
  void count_failure(TlsFailure::Reason reason) { ++failures_[static_cast<size_t>(reason)]; }
  void metrics(Millis wall, MetricsWriter& out) const;

 private:
  [[nodiscard]] Status adopt(Result<Certificates> loaded, const std::string& cert_file);
  [[nodiscard]] bool may_replace_present(const Certificates& next, Millis wall) const;

  Log& log_;
  const Micros watch_interval_;
  Now (*const clocks_)();
  CertificateOptions options_;
  std::optional<Certificates> certificates_;
  std::optional<Certificates> accepted_;     // the last ones whose whole chain was valid when they came into use
  std::optional<Certificates> refused_;      // those in the files, while their dates keep them out of use
  std::unique_ptr<CertificateWatch> watch_;  // from the first certificate on
  std::string logged_refusal_;               // why the changed files are not used
  uint64_t revision_ = 0;
  uint32_t authorities_mark_ = 0;  // of certificates_, which may have hundreds of them
  std::vector<std::string> peer_secrets_;
  std::vector<PeerKey> peer_keys_;
  bool encrypts_links_ = false;
  bool accepts_plain_ = true;
  uint64_t handshakes_ = 0;
  std::array<uint64_t, static_cast<size_t>(TlsFailure::Reason::count_)> failures_{};
};

}  // namespace chainring::io
