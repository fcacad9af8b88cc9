#include "io/tls/certificate_watch.h"

#include <utility>

#include "io/real_clock.h"

namespace chainring::io {

CertificateWatch::CertificateWatch(Micros interval) : thread_(interval, [this] { return load(); }) {}

void CertificateWatch::watch(CertificateOptions options, std::string stamp) {
  const std::lock_guard lock(mutex_);
  options_ = std::move(options);
  loaded_stamp_ = std::move(stamp);
  ++watches_;
}

std::optional<Result<Certificates>> CertificateWatch::take() {
  std::optional<Load> newest = thread_.take();
  if (!newest || newest->watches != watches_) return std::nullopt;
  return std::move(newest->certificates);
}

std::optional<CertificateWatch::Load> CertificateWatch::load() {
  std::unique_lock lock(mutex_);
  if (options_.cert_file.empty()) return std::nullopt;
  const CertificateOptions options = options_;
  const std::string loaded_stamp = loaded_stamp_;
  const uint64_t watches = watches_;
  lock.unlock();
  const std::string stamp = stamp_files(options);
  const bool is_settled = std::exchange(last_stamp_, stamp) == stamp;
  const bool retries = retry_in_ > 0 && --retry_in_ == 0;
  if (!is_settled || (stamp == loaded_stamp && !retries)) return std::nullopt;
  Result<Certificates> loaded = load_certificates(options);
  lock.lock();
  if (watches != watches_) return std::nullopt;
  retry_in_ = !loaded.ok() || read_clocks().wall < loaded->validity.from ? kRetryIntervals : 0;
  loaded_stamp_ = stamp;
  return Load{std::move(loaded), watches};
}

}  // namespace chainring::io
