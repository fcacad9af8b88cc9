#include "io/tls/credentials.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"
#include "io/real_clock.h"
#include "io/tls/certificate_watch.h"

namespace chainring::io {
namespace {

constexpr std::string_view kFailureLabels[] = {"certificate", "peer_key", "timeout", "closed", "protocol"};
static_assert(std::size(kFailureLabels) == static_cast<size_t>(TlsFailure::Reason::count_));

std::string describe_validity(const Certificates& certificates, std::string_view file, Millis wall) {
  const std::string subject = concat("tls-cert-file: the certificate in '", printable(file), "' ");
  if (wall < certificates.validity.from)
    return concat(subject, "is not valid before ", utc_text(certificates.validity.from));
  return concat(subject, wall < certificates.validity.until ? "is valid until " : "expired at ",
                utc_text(certificates.validity.until),
                certificates.is_limited_by_authority
                    ? " (the end of an authority in its chain; if that is a cross-certificate which clients do not "
                      "need, remove it from the file)"
                    : "");
}

// It is the same on every machine, and 0 for an empty text.
uint32_t setting_mark(std::string_view text) {
  uint32_t mark = 0;
  for (const char c : text) mark = mark * 31 + static_cast<unsigned char>(c);
  return mark;
}

}  // namespace

TlsCredentials::TlsCredentials(Log& log, Micros watch_interval, Now (*clocks)())
    : log_(log), watch_interval_(watch_interval), clocks_(clocks) {}

TlsCredentials::~TlsCredentials() = default;

Status TlsCredentials::load(const CertificateOptions& options) {
  std::string stamp = stamp_files(options);
  if (options.cert_file.empty()) {
    certificates_.reset();
    logged_refusal_.clear();
  } else {
    try {
      if (watch_ == nullptr) watch_ = std::make_unique<CertificateWatch>(watch_interval_);
    } catch (const std::system_error& error) {
      return {ErrorCode::resource_exhausted, concat("tls-cert-file: no thread can watch the file: ", error.what())};
    }
    if (Status adopted = adopt(load_certificates(options), options.cert_file); !adopted.ok()) return adopted;
  }
  options_ = options;
  refused_.reset();
  if (watch_ != nullptr) watch_->watch(options, std::move(stamp));
  return {};
}

void TlsCredentials::follow(const CertificateOptions& options) {
  if (options == options_) return;
  const Status loaded = load(options);
  if (loaded.ok()) return;
  logged_refusal_ = loaded.message();
  log_.error(concat("the TLS settings have changed, but the previous certificates stay in use: ", logged_refusal_));
  options_ = options;
  refused_.reset();
  ++revision_;
  if (watch_ != nullptr) watch_->watch(options, {});
}

TlsSession::ClientCertificate TlsCredentials::client_certificate() const {
  if (options_.auth_clients == "no") return TlsSession::ClientCertificate::ignored;
  return options_.auth_clients == "optional" ? TlsSession::ClientCertificate::optional
                                             : TlsSession::ClientCertificate::required;
}

TlsState TlsCredentials::state() const {
  const uint32_t links = encrypts_links_ ? 1 : 0, ports = accepts_plain_ ? 0 : 1;
  if (!certificates_) return {0, !logged_refusal_.empty(), {0, 0, 0, 0, 0, 0, links, ports}};
  const bool uses_authorities = client_certificate() != TlsSession::ClientCertificate::ignored;
  return {certificates_->validity.until,
          !logged_refusal_.empty(),
          {1, static_cast<uint32_t>(client_certificate()), uses_authorities ? authorities_mark_ : 0,
           setting_mark(certificates_->versions()), setting_mark(options_.ciphers), setting_mark(options_.ciphersuites),
           links, ports}};
}

Status TlsCredentials::adopt(Result<Certificates> loaded, const std::string& cert_file) {
  if (!loaded) return loaded.status();
  const Millis wall = clocks_().wall;
  if (loaded->validity.includes(wall)) {
    accepted_ = *loaded;
  } else if (accepted_) {  // [chain-as-served]
    const auto without_cross = validity_after(loaded->context, accepted_->context, accepted_->authorities, wall);
    if (without_cross) loaded->set_validity(*without_cross);
  }
  const std::string validity = describe_validity(*loaded, cert_file, wall);
  if (loaded->validity.includes(wall)) {
    log_.info(validity);
  } else if (!may_replace_present(*loaded, wall)) {
    return {ErrorCode::invalid_argument, validity};
  } else {
    log_.error(concat(validity, ", so clients will refuse it; replace the file, which needs no restart"));
  }
  certificates_ = *std::move(loaded);
  ++revision_;
  authorities_mark_ = 0;
  for (const std::string& key : certificates_->authorities) authorities_mark_ ^= setting_mark(key);
  logged_refusal_.clear();
  return {};
}

bool TlsCredentials::may_replace_present(const Certificates& next, Millis wall) const {
  const bool is_present_valid = certificates_ && certificates_->validity.includes(wall);
  return next.validity.includes(wall) || !is_present_valid;
}

void TlsCredentials::refresh() {
  if (watch_ == nullptr) return;
  std::optional<Result<Certificates>> loaded = watch_->take();
  if (!loaded && refused_ && may_replace_present(*refused_, clocks_().wall)) loaded.emplace(*refused_);
  if (!loaded) return;
  const Status adopted = adopt(*loaded, options_.cert_file);
  refused_.reset();
  if (!adopted.ok() && loaded->ok()) refused_ = **loaded;
  if (adopted.ok() || adopted.message() == logged_refusal_) return;
  logged_refusal_ = adopted.message();
  log_.error(concat("the TLS files have changed, but the previous certificates stay in use: ", logged_refusal_));
}

void TlsCredentials::set_peer_secrets(std::vector<std::string> secrets) {
  if (secrets == peer_secrets_) return;
  peer_secrets_ = std::move(secrets);
  peer_keys_.clear();
  for (const std::string& secret : peer_secrets_) peer_keys_.push_back(derive_peer_key(secret));
}

void TlsCredentials::metrics(Millis wall, MetricsWriter& out) const {
  out.value(Metric::tls_handshakes, handshakes_);
  for (size_t i = 0; i < failures_.size(); ++i) {
    out.value(Metric::tls_handshakes_failed, failures_[i], {kFailureLabels[i]});
  }
  out.declare(Metric::tls_certificate_left);
  if (!certificates_) return;
  const auto write_left = [&](Millis until, std::string_view setting) {
    out.seconds(Metric::tls_certificate_left, std::max<Millis>(until - wall, 0) * kMicrosPerMilli, {setting});
  };
  write_left(certificates_->validity.until, "tls-cert-file");
  if (certificates_->authorities_until) write_left(*certificates_->authorities_until, "tls-ca-cert-file");
}

}  // namespace chainring::io
