// Loads the certificate with which a process accepts clients, and the authorities that it trusts.
//
// Thread-safety: safe. Both functions read files, so they may block.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "base/settings/settings.h"
#include "base/time.h"
#include "io/tls/chain.h"
#include "io/tls/context.h"

namespace chainring::io {

// The values of the settings with these names and the prefix `tls-`.
struct CertificateOptions {
  std::string cert_file = {};  // empty: clients cannot use TLS
  std::string key_file = {};
  std::string key_file_pass = {};
  std::string ca_cert_file = {};
  std::string ca_cert_dir = {};
  std::string auth_clients = "yes";
  std::string protocols = {};
  std::string ciphers = {};
  std::string ciphersuites = {};
  bool prefer_server_ciphers = false;

  [[nodiscard]] static CertificateOptions of(const Settings& settings);
  friend bool operator==(const CertificateOptions&, const CertificateOptions&) = default;
};

struct Certificates {
  TlsContext context;
  Validity validity;                             // of the chain that is served [chain-as-served]
  bool is_limited_by_authority = false;          // the process' own certificate lasts longer than its chain
  AuthorityKeys authorities = {};                // of ca_cert_file and ca_cert_dir
  std::optional<Millis> authorities_until = {};  // when the last of them expires, by the wall clock

  void set_validity(Validity of_chain);  // and is_limited_by_authority
  // Whether the context would agree on the version and the cipher of this session. REQUIRES: its handshake is done.
  [[nodiscard]] bool offers_protocol_of(const ssl_st* session) const;
  // The names of the versions that the context offers.
  [[nodiscard]] std::string versions() const;
};

// The message of an error begins with the name of the setting. An expired certificate is no error.
// REQUIRES: options.cert_file is not empty.
[[nodiscard]] Result<Certificates> load_certificates(const CertificateOptions& options);

// A text that changes when one of the files is written, replaced or removed, or gets other permissions.
[[nodiscard]] std::string stamp_files(const CertificateOptions& options);

}  // namespace chainring::io
