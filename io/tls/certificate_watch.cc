#include "io/tls/certificate_watch.h"

#include <chrono>
#include <utility>

#include "io/real_clock.h"
#include "io/thread.h"

namespace chainring::io {

CertificateWatch::CertificateWatch(Micros interval) : interval_(interval) {
  thread_ = start_thread([this] { run(); });
}

CertificateWatch::~CertificateWatch() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  stopped_.notify_one();
  thread_.join();
}

void CertificateWatch::watch(CertificateOptions options, std::string stamp) {
  const std::lock_guard lock(mutex_);
  options_ = std::move(options);
  loaded_stamp_ = std::move(stamp);
  ++watches_;
  result_.reset();
}

std::optional<Result<Certificates>> CertificateWatch::take() {
  if (!has_result_) return std::nullopt;
  const std::lock_guard lock(mutex_);
  has_result_ = false;
  return std::exchange(result_, std::nullopt);
}

void CertificateWatch::run() {
  std::string last_stamp;
  int retry_in = 0;  // intervals; 0: no retry is planned
  std::unique_lock lock(mutex_);
  while (!stopped_.wait_for(lock, std::chrono::microseconds(interval_), [this] { return is_stopping_; })) {
    if (options_.cert_file.empty()) continue;
    const CertificateOptions options = options_;
    const std::string loaded_stamp = loaded_stamp_;
    const uint64_t watches = watches_;
    lock.unlock();
    const std::string stamp = stamp_files(options);
    const bool is_settled = std::exchange(last_stamp, stamp) == stamp;
    const bool retries = retry_in > 0 && --retry_in == 0;
    std::optional<Result<Certificates>> loaded;
    if (is_settled && (stamp != loaded_stamp || retries)) loaded = load_certificates(options);
    lock.lock();
    if (!loaded || watches != watches_) continue;
    retry_in = !loaded->ok() || read_clocks().wall < (*loaded)->validity.from ? kRetryIntervals : 0;
    loaded_stamp_ = stamp;
    result_ = std::move(loaded);
    has_result_ = true;
  }
}

}  // namespace chainring::io
