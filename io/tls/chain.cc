#include "io/tls/chain.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <ctime>
#include <utility>

namespace chainring::io {
namespace {

// Authorities that have signed each other make very many paths.
constexpr int kChainSignaturesMax = 100;

Millis wall_time_of(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? Millis{::timegm(&parts)} * 1000 : 0;
}

bool is_root(X509* certificate) { return X509_self_signed(certificate, 0) == 1; }

// Joins the periods that overlap, and chooses one as served_validity() does. REQUIRES: there is a period.
Validity period_around(std::vector<Validity> periods, Millis wall) {
  std::ranges::sort(periods, {}, &Validity::from);
  Validity chosen = periods.front();
  for (const Validity& next : periods) {
    if (next.from <= chosen.until) {
      chosen.until = std::max(chosen.until, next.until);
    } else if (chosen.until <= wall) {
      chosen = next;
    }
  }
  return chosen;
}

// Follows every path from a certificate to a root, or to the last issuer that is known.
class PathSearch {
 public:
  PathSearch(std::vector<X509*> issuers, Millis wall) : issuers_(std::move(issuers)), wall_(wall) {}

  Validity validity_from(X509* certificate) {
    const Validity own = validity_of(certificate);
    if (is_root(certificate)) return own;
    std::vector<Validity> periods;
    path_.push_back(certificate);
    for (X509* const issuer : issuers_) {
      if (continues_path(issuer)) periods.push_back(validity_from(issuer));
    }
    path_.pop_back();
    if (periods.empty()) return own;
    const Validity above = period_around(std::move(periods), wall_);
    return {std::max(own.from, above.from), std::min(own.until, above.until)};
  }

 private:
  bool continues_path(X509* issuer) {
    if (std::ranges::count(path_, issuer) > 0 || X509_check_issued(issuer, path_.back()) != X509_V_OK) return false;
    return ++signatures_ <= kChainSignaturesMax && X509_verify(path_.back(), X509_get0_pubkey(issuer)) == 1;
  }

  const std::vector<X509*> issuers_;
  const Millis wall_;
  std::vector<X509*> path_;
  int signatures_ = 0;
};

// The system keeps each authority in a file that is named after the hash of its name.
void read_system_issuer(X509* certificate, CertificateList& list) {
  std::array<char, 32> name{};
  std::snprintf(name.data(), name.size(), "/%08lx.0", X509_issuer_name_hash(certificate));
  read_certificates(std::string(X509_get_default_cert_dir()) + name.data(), list);
}

std::vector<X509*> certificates_in(const STACK_OF(X509) * stack) {
  std::vector<X509*> all;
  for (int i = 0; i < sk_X509_num(stack); ++i) all.push_back(sk_X509_value(stack, i));
  return all;
}

std::vector<X509*> issuers_in_file(const TlsContext& context) {
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(context.get(), static_cast<void*>(&chain));
  return certificates_in(chain);
}

}  // namespace

void read_certificates(const std::string& path, CertificateList& list) {
  struct stat found{};
  if (::stat(path.c_str(), &found) != 0 || !S_ISREG(found.st_mode)) return;
  const std::unique_ptr<BIO, int (*)(BIO*)> file(BIO_new_file(path.c_str(), "r"), BIO_free);
  if (file == nullptr) return;
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  while (X509* const next = PEM_read_bio_X509_AUX(file.get(), nullptr, no_passphrase, nullptr)) {
    list.emplace_back(next, X509_free);
  }
}

std::string public_key_of(const X509* certificate) {
  const ASN1_BIT_STRING* const key = X509_get0_pubkey_bitstr(certificate);
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(key)), static_cast<size_t>(ASN1_STRING_length(key))};
}

Validity validity_of(const X509* certificate) {
  return {wall_time_of(X509_get0_notBefore(certificate)), wall_time_of(X509_get0_notAfter(certificate))};
}

Validity served_validity(const TlsContext& context, const CertificateList& authorities, Millis wall) {
  std::vector<X509*> issuers = issuers_in_file(context);
  // OpenSSL completes the chain from the authorities only if the certificate is alone in its file.
  const bool serves_authorities = issuers.empty();
  CertificateList known = authorities;
  for (X509* const served : issuers) read_system_issuer(served, known);
  for (const std::shared_ptr<X509>& authority : known) {
    if (serves_authorities || is_root(authority.get())) issuers.push_back(authority.get());
  }
  return PathSearch(std::move(issuers), wall).validity_from(SSL_CTX_get0_certificate(context.get()));
}

std::optional<Validity> validity_after(const TlsContext& context, const TlsContext& accepted,
                                       const AuthorityKeys& completing, Millis wall) {
  std::vector<X509*> before = issuers_in_file(accepted);
  AuthorityKeys sent = before.empty() ? completing : AuthorityKeys();
  for (X509* const one : before) {
    if (!is_root(one)) sent.insert(public_key_of(one));
  }
  before.push_back(SSL_CTX_get0_certificate(accepted.get()));
  int signatures = 0;
  const auto is_known = [&](X509* issuer) {
    return !is_root(issuer) && !sent.contains(public_key_of(issuer)) && std::ranges::any_of(before, [&](X509* one) {
      return X509_check_issued(issuer, one) == X509_V_OK && ++signatures <= kChainSignaturesMax &&
             X509_verify(one, X509_get0_pubkey(issuer)) == 1;
    });
  };
  std::vector<X509*> issuers = issuers_in_file(context);
  if (std::erase_if(issuers, is_known) == 0) return std::nullopt;
  return PathSearch(std::move(issuers), wall).validity_from(SSL_CTX_get0_certificate(context.get()));
}

bool is_still_trusted(const SSL* session, const AuthorityKeys& trusted) {
  const std::vector<X509*> path = certificates_in(SSL_get0_verified_chain(session));
  if (path.empty() || !trusted.contains(public_key_of(path.back()))) return false;
  AuthorityKeys sent;
  for (const X509* const one : certificates_in(SSL_get_peer_cert_chain(session))) sent.insert(public_key_of(one));
  return std::all_of(path.begin() + 1, path.end(), [&](const X509* authority) {
    const std::string key = public_key_of(authority);
    return trusted.contains(key) || sent.contains(key);
  });
}

}  // namespace chainring::io
