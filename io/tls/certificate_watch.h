// Loads certificates again when their files have changed [certificates-reload]. It does so on a thread of its own,
// because a file system may block and a long list of authorities takes a tenth of a second.
//
// It loads the files once they have stayed the same for one interval, so that a certificate and its key can be written
// one after the other.
//
// Thread-safety: none; one owner, which takes the results on its own thread.
#pragma once

#include <mutex>
#include <optional>
#include <string>

#include "io/polling_thread.h"
#include "io/tls/certificates.h"

namespace chainring::io {

class CertificateWatch {
 public:
  // Files that could not be loaded, or were not valid yet, are tried again after so many intervals.
  static constexpr int kRetryIntervals = 30;

  // Throws std::system_error if no thread can be started.
  explicit CertificateWatch(Micros interval);

  // Watches other files from now on. `stamp` is their stamp_files() from before the owner loaded them.
  void watch(CertificateOptions options, std::string stamp);
  // The newest load, if there was one since the last call. It costs one read of memory otherwise.
  [[nodiscard]] std::optional<Result<Certificates>> take();

 private:
  struct Load {
    Result<Certificates> certificates;
    uint64_t watches;  // when it began
  };

  [[nodiscard]] std::optional<Load> load();  // on the thread, which alone uses the next two
  std::string last_stamp_;
  int retry_in_ = 0;  // intervals; 0: no retry is planned

  std::mutex mutex_;  // guards the next three
  CertificateOptions options_;
  uint64_t watches_ = 0;  // how often watch() was called; only the owner changes it
  std::string loaded_stamp_;
  PollingThread<Load> thread_;
};

}  // namespace chainring::io
