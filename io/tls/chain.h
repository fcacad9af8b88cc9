// Judges chains of certificates: the one that a process serves, and those that its clients have shown.
//
// **[chain-as-served]** A certificate counts as valid while a client can build a valid path from what the process
// sends. The process sends the certificates in tls-cert-file. If that file has only one, OpenSSL adds its issuers from
// tls-ca-cert-file and tls-ca-cert-dir. A path ends at a root that the process or its system knows, or else at the last
// issuer that is sent. So an expired certificate does not count if no path needs it, such as an old cross-signature.
// The metric, the status and the check of a renewal all use these dates.
//
// A renewal's path also ends at the authority at which the last valid chain ended, because clients know that one. A
// process that has just started has no such chain, and cannot tell a cross-certificate of a private root from an
// intermediate. It serves the file, but reports it as expired unless tls-ca-cert-file has the root.
//
// Thread-safety: safe, because a certificate never changes.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time.h"
#include "io/tls/context.h"

struct ssl_st;
struct x509_st;

namespace chainring::io {

using CertificateList = std::vector<std::shared_ptr<x509_st>>;
// An authority is known by its public key, which stays when its certificate is issued again.
using AuthorityKeys = std::set<std::string>;

// Times of the wall clock.
struct Validity {
  Millis from = 0;
  Millis until = 0;

  [[nodiscard]] bool includes(Millis wall) const { return from <= wall && wall < until; }
  friend bool operator==(const Validity&, const Validity&) = default;
};

// Appends the certificates of a PEM file. It appends nothing unless the path names a regular file that can be read.
void read_certificates(const std::string& path, CertificateList& list);

[[nodiscard]] std::string public_key_of(const x509_st* certificate);
[[nodiscard]] Validity validity_of(const x509_st* certificate);

// When clients accept the chain that the context serves [chain-as-served]. Of several such periods, it returns the
// first that has not ended at `wall`, or else the last. `authorities` are those that the context trusts. It reads files
// of the system's authorities. REQUIRES: the context has a certificate.
[[nodiscard]] Validity served_validity(const TlsContext& context, const CertificateList& authorities, Millis wall);

// The same without the cross-certificates of an authority that clients have to know already, because they accept the
// chain of `accepted` without it. `completing` are the authorities from which that chain may have been completed.
// Returns nullopt if the context serves no such certificate. It reads no file. REQUIRES: both have a certificate.
[[nodiscard]] std::optional<Validity> validity_after(const TlsContext& context, const TlsContext& accepted,
                                                     const AuthorityKeys& completing, Millis wall);

// Whether the authorities by which the handshake has accepted the client's certificate are all among `trusted`.
[[nodiscard]] bool is_still_trusted(const ssl_st* session, const AuthorityKeys& trusted);

}  // namespace chainring::io
