// The Disk (base/world/disk.h) over a directory of the file system.
//
// Thread-safety: safe, but each open file has one user at a time. Files may outlive the RealDisk, but then the
// directory is no longer locked.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "base/metrics/latency.h"
#include "base/world/disk.h"
#include "io/directory_lock.h"

namespace chainring::io {

class RealDisk final : public Disk {
 public:
  // Creates the directory when it is missing, and locks it.
  [[nodiscard]] static Result<std::unique_ptr<RealDisk>> open_directory(const std::string& directory);
  // The same without a lock: nodes and routers that name no directory share the one in which they were started.
  [[nodiscard]] static Result<std::unique_ptr<RealDisk>> open_shared(const std::string& directory);

  [[nodiscard]] Result<std::unique_ptr<DiskFile>> open(std::string_view name) override;
  [[nodiscard]] Result<std::string> read_part(std::string_view name, uint64_t offset, size_t bytes_max) const override;
  [[nodiscard]] Result<std::vector<std::string>> list() const override;  // as list_directory(), but no lock file
  [[nodiscard]] Status rename(std::string_view from, std::string_view to) override;
  [[nodiscard]] Status remove(std::string_view name) override;
  [[nodiscard]] Status sync_directory() override;

  // For this process; 0 when the system does not tell.
  [[nodiscard]] uint64_t free_bytes() const override;
  [[nodiscard]] bool is_writable() const override;
  // The durations of all syncs of files.
  [[nodiscard]] LatencyHistogram sync_durations() const {
    const std::scoped_lock lock(sync_durations_->mutex);
    return sync_durations_->histogram;
  }
  struct SyncDurations {
    std::mutex mutex;
    LatencyHistogram histogram;
  };

 private:
  RealDisk(std::string directory, Fd directory_fd)
      : directory_(std::move(directory)), directory_fd_(std::move(directory_fd)) {}
  [[nodiscard]] Status error(std::string_view what, std::string_view name, int number) const;

  std::shared_ptr<SyncDurations> sync_durations_ = std::make_shared<SyncDurations>();
  std::string directory_;
  Fd directory_fd_;
  std::optional<DirectoryLock> lock_;
};

}  // namespace chainring::io
