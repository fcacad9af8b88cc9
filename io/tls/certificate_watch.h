// Loads certificates again when their files have changed [certificates-reload]. It does so on a thread of its own,
// because a file system may block and a long list of authorities takes a tenth of a second.
//
// It loads the files once they have stayed the same for one interval, so that a certificate and its key can be written
// one after the other.
//
// Thread-safety: none; one owner, which takes the results on its own thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "io/tls/certificates.h"

namespace chainring::io {

class CertificateWatch {
 public:
  // Files that could not be loaded, or were not valid yet, are tried again after so many intervals.
  static constexpr int kRetryIntervals = 30;

  // Throws std::system_error if no thread can be started.
  explicit CertificateWatch(Micros interval);
  ~CertificateWatch();
  CertificateWatch(const CertificateWatch&) = delete;
  CertificateWatch& operator=(const CertificateWatch&) = delete;

  // Watches other files from now on. `stamp` is their stamp_files() from before the owner loaded them.
  void watch(CertificateOptions options, std::string stamp);
  // The newest load, if there was one since the last call. It costs one read of memory otherwise.
  [[nodiscard]] std::optional<Result<Certificates>> take();

 private:
  void run();

  const Micros interval_;
  std::atomic<bool> has_result_ = false;
  std::mutex mutex_;  // guards all below but the thread
  std::condition_variable stopped_;
  bool is_stopping_ = false;
  CertificateOptions options_;
  uint64_t watches_ = 0;  // how often watch() was called
  std::string loaded_stamp_;
  std::optional<Result<Certificates>> result_;
  std::thread thread_;
};

}  // namespace chainring::io
