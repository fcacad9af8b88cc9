#include "io/tls/certificates.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <sstream>
#include <system_error>

#include "base/settings/shown_value.h"
#include "base/text.h"
#include "io/real_clock.h"
#include "io/showable_path.h"

namespace chainring::io {
namespace {

constexpr size_t kAuthoritiesMax = 10000;  // no further file of tls-ca-cert-dir is read ahead of a handshake

struct TlsVersion {
  std::string_view name;
  int number;
  uint64_t switch_off;
};
constexpr TlsVersion kTlsVersions[] = {{"TLSv1", TLS1_VERSION, SSL_OP_NO_TLSv1},
                                       {"TLSv1.1", TLS1_1_VERSION, SSL_OP_NO_TLSv1_1},
                                       {"TLSv1.2", TLS1_2_VERSION, SSL_OP_NO_TLSv1_2},
                                       {"TLSv1.3", TLS1_3_VERSION, SSL_OP_NO_TLSv1_3}};

Status unusable(std::string_view setting, std::string_view value, std::string_view why) {
  ERR_clear_error();
  return {ErrorCode::invalid_argument, concat(setting, ": cannot use '", shown_value(value), "': ", why)};
}

// OpenSSL would wait forever for a named pipe, and does not look at a directory before it needs a certificate.
Status check_path(std::string_view setting, const std::string& path, mode_t type) {
  struct stat found{};
  if (Status checked = check_showable_path(setting, path); !checked.ok()) return checked;
  if (::stat(path.c_str(), &found) != 0) return unusable(setting, path, std::generic_category().message(errno));
  if ((found.st_mode & S_IFMT) == type) return {};
  return unusable(setting, path, type == S_IFDIR ? "it is not a directory" : "it is not a regular file");
}

Status choose_versions(SSL_CTX* context, const std::string& protocols) {
  uint64_t switched_off = 0;
  for (const TlsVersion& version : kTlsVersions) switched_off |= version.switch_off;
  int lowest = TLS1_3_VERSION + 1;
  std::istringstream words(protocols);
  for (std::string word; words >> word;) {
    const auto* const version =
        std::ranges::find_if(kTlsVersions, [&](const TlsVersion& one) { return equals_ignoring_case(one.name, word); });
    if (version == std::end(kTlsVersions)) {
      return unusable("tls-protocols", protocols, "expected some of TLSv1, TLSv1.1, TLSv1.2 and TLSv1.3");
    }
    switched_off &= ~version->switch_off;
    lowest = std::min(lowest, version->number);
  }
  if (lowest > TLS1_3_VERSION) return {};
  SSL_CTX_set_min_proto_version(context, lowest);
  SSL_CTX_set_options(context, switched_off);
  return {};
}

Status choose_ciphers(SSL_CTX* context, const CertificateOptions& options) {
  if (options.prefer_server_ciphers) SSL_CTX_set_options(context, SSL_OP_CIPHER_SERVER_PREFERENCE);
  if (!options.ciphers.empty() && SSL_CTX_set_cipher_list(context, options.ciphers.c_str()) != 1) {
    return unusable("tls-ciphers", options.ciphers, take_openssl_error());
  }
  if (!options.ciphersuites.empty() && SSL_CTX_set_ciphersuites(context, options.ciphersuites.c_str()) != 1) {
    return unusable("tls-ciphersuites", options.ciphersuites, take_openssl_error());
  }
  return choose_versions(context, options.protocols);
}

struct Passphrase {
  std::string_view text;
  bool was_needed = false;
};

// Without this function, OpenSSL would ask at the terminal.
int give_passphrase(char* buffer, int size, int /*writes*/, void* data) {
  if (data == nullptr) return -1;
  Passphrase& passphrase = *static_cast<Passphrase*>(data);
  passphrase.was_needed = true;
  return static_cast<int>(passphrase.text.copy(buffer, static_cast<size_t>(size)));
}

Status load_own_certificate(SSL_CTX* context, const CertificateOptions& options) {
  if (Status found = check_path("tls-cert-file", options.cert_file, S_IFREG); !found.ok()) return found;
  if (Status found = check_path("tls-key-file", options.key_file, S_IFREG); !found.ok()) return found;
  SSL_CTX_set_default_passwd_cb(context, give_passphrase);
  const bool has_certificate = SSL_CTX_use_certificate_chain_file(context, options.cert_file.c_str()) == 1;
  if (!has_certificate) {
    return unusable("tls-cert-file", options.cert_file,
                    concat("expected a certificate in PEM format (", take_openssl_error(), ')'));
  }
  Passphrase passphrase{options.key_file_pass};
  SSL_CTX_set_default_passwd_cb_userdata(context, &passphrase);
  const bool loaded = SSL_CTX_use_PrivateKey_file(context, options.key_file.c_str(), SSL_FILETYPE_PEM) == 1;
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  if (loaded && SSL_CTX_check_private_key(context) == 1) return {};
  if (loaded || ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_X509) {
    return unusable("tls-key-file", options.key_file, "it is not the key of the certificate in tls-cert-file");
  }
  return unusable("tls-key-file", options.key_file,
                  passphrase.was_needed ? "it is encrypted, and tls-key-file-pass does not decrypt it"
                                        : concat("expected a private key in PEM format (", take_openssl_error(), ')'));
}

Status load_authorities(SSL_CTX* context, const CertificateOptions& options) {
  if (!options.ca_cert_file.empty()) {
    if (Status found = check_path("tls-ca-cert-file", options.ca_cert_file, S_IFREG); !found.ok()) return found;
    if (SSL_CTX_load_verify_file(context, options.ca_cert_file.c_str()) != 1) {
      return unusable("tls-ca-cert-file", options.ca_cert_file, take_openssl_error());
    }
  }
  if (!options.ca_cert_dir.empty()) {
    if (Status found = check_path("tls-ca-cert-dir", options.ca_cert_dir, S_IFDIR); !found.ok()) return found;
    if (SSL_CTX_load_verify_dir(context, options.ca_cert_dir.c_str()) != 1) {
      return unusable("tls-ca-cert-dir", options.ca_cert_dir, take_openssl_error());
    }
  }
  return {};
}

// OpenSSL looks only at files with names such as 5ed36f99.0.
bool is_hashed_name(const std::filesystem::path& file) {
  constexpr size_t kHashedStemBytes = 8;
  const std::string name = file.filename().string();
  return name.find_first_not_of("0123456789abcdef") == kHashedStemBytes && name[kHashedStemBytes] == '.' &&
         parse_uint(name.substr(kHashedStemBytes + 1)).has_value();
}

CertificateList authorities_of(const TlsContext& context, const std::string& directory) {
  CertificateList all;
  STACK_OF(X509)* const in_file = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context.get()));
  for (int i = 0; i < sk_X509_num(in_file); ++i) all.emplace_back(sk_X509_value(in_file, i), X509_free);
  sk_X509_free(in_file);
  std::error_code error;
  for (std::filesystem::directory_iterator file(directory, error), end; file != end && all.size() < kAuthoritiesMax;
       file.increment(error)) {
    if (is_hashed_name(file->path())) read_certificates(file->path().string(), all);
  }
  return all;
}

Certificates describe_context(const TlsContext& context, const CertificateList& authorities) {
  Certificates loaded{context, {}};
  loaded.set_validity(served_validity(context, authorities, read_clocks().wall));
  for (const std::shared_ptr<X509>& authority : authorities) {
    loaded.authorities.insert(public_key_of(authority.get()));
    loaded.authorities_until = std::max(loaded.authorities_until.value_or(0), validity_of(authority.get()).until);
  }
  return loaded;
}

bool offers_version(SSL_CTX* context, const TlsVersion& version) {
  return version.number >= SSL_CTX_get_min_proto_version(context) &&
         (SSL_CTX_get_options(context) & version.switch_off) == 0;
}

}  // namespace

void Certificates::set_validity(Validity of_chain) {
  validity = of_chain;
  is_limited_by_authority = validity.until < validity_of(SSL_CTX_get0_certificate(context.get())).until;
}

bool Certificates::offers_protocol_of(const SSL* session) const {
  const auto* const version = std::ranges::find(kTlsVersions, SSL_version(session), &TlsVersion::number);
  if (version == std::end(kTlsVersions) || !offers_version(context.get(), *version)) return false;
  const uint32_t used = SSL_CIPHER_get_id(SSL_get_current_cipher(session));
  const STACK_OF(SSL_CIPHER)* const ciphers = SSL_CTX_get_ciphers(context.get());
  for (int i = 0; i < sk_SSL_CIPHER_num(ciphers); ++i) {
    if (SSL_CIPHER_get_id(sk_SSL_CIPHER_value(ciphers, i)) == used) return true;
  }
  return false;
}

std::string Certificates::versions() const {
  std::string names;
  for (const TlsVersion& version : kTlsVersions) {
    if (offers_version(context.get(), version)) append_text(names, names.empty() ? "" : " ", version.name);
  }
  return names;
}

CertificateOptions CertificateOptions::of(const Settings& settings) {
  const auto text = [&settings](Setting id) { return std::string(settings.text(id)); };
  return {.cert_file = text(Setting::tls_cert_file),
          .key_file = text(Setting::tls_key_file),
          .key_file_pass = text(Setting::tls_key_file_pass),
          .ca_cert_file = text(Setting::tls_ca_cert_file),
          .ca_cert_dir = text(Setting::tls_ca_cert_dir),
          .auth_clients = text(Setting::tls_auth_clients),
          .protocols = text(Setting::tls_protocols),
          .ciphers = text(Setting::tls_ciphers),
          .ciphersuites = text(Setting::tls_ciphersuites),
          .prefer_server_ciphers = settings.flag(Setting::tls_prefer_server_ciphers)};
}

Result<Certificates> load_certificates(const CertificateOptions& options) {
  ERR_clear_error();
  const Result<TlsContext> context = make_tls_context();
  if (!context) return context.status();
  for (const auto step : {choose_ciphers, load_own_certificate, load_authorities}) {
    if (Status done = step(context->get(), options); !done.ok()) return done;
  }
  Certificates loaded = describe_context(*context, authorities_of(*context, options.ca_cert_dir));
  ERR_clear_error();  // a load that succeeds may leave errors, which would be taken for those of a connection
  return loaded;
}

std::string stamp_files(const CertificateOptions& options) {
  std::string stamp;
  for (const std::string* path : {&options.cert_file, &options.key_file, &options.ca_cert_file, &options.ca_cert_dir}) {
    struct stat found{};
    if (!path->empty() && ::stat(path->c_str(), &found) == 0) {
      append_text(stamp, found.st_dev, ' ', found.st_ino, ' ', found.st_size, ' ', found.st_ctim.tv_sec, ' ',
                  found.st_ctim.tv_nsec);
    }
    stamp.push_back('\n');
  }
  return stamp;
}

}  // namespace chainring::io
