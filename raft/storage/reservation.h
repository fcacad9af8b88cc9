// The disk space that a server owns for its ReservedLog: two log files of one size, and two snapshot files of one size
// [owned-space]. They grow ahead of the need while the disk has room, and never shrink. All sizes are those of one
// file.
//
// Thread-safety: none; one owner. The disks are not owned and outlive it.
#pragma once

#include <memory>

#include "raft/replica.h"
#include "raft/storage/log_format.h"

namespace chainring::raft {

// How soon work is tried again for which the disk had no space.
inline constexpr Micros kNoSpaceRetryInterval = 250 * kMicrosPerMilli;

class Reservation {
 public:
  // All sizes are multiples of `unit_bytes`.
  Reservation(ReplicaDisks disks, uint64_t unit_bytes)
      : directory_(disks.directory),
        unit_(unit_bytes),
        logs_{kLogNames, disks.log},
        snapshots_{kSnapshotNames, disks.snapshots} {}

  // Finds the files of an earlier process. It waits for the disk.
  [[nodiscard]] Status measure();
  // Takes the results of finished jobs. A lack of space is no error.
  [[nodiscard]] Status collect(Micros now);
  // Begins to make room for a state of this size to grow, and for a log of at least `log_bytes`. A start reads
  // a whole log file, so a large state alone does not make it longer than `useful_log_bytes`.
  void grow(uint64_t state_bytes, uint64_t log_bytes, Micros now, uint64_t useful_log_bytes);
  [[nodiscard]] bool has_finished_job() const { return logs_.has_finished_job() || snapshots_.has_finished_job(); }

  // 0 until all four files exist.
  [[nodiscard]] uint64_t log_bytes() const { return snapshots_.bytes == 0 ? 0 : logs_.bytes; }
  [[nodiscard]] uint64_t snapshot_bytes() const { return snapshots_.bytes; }
  // A snapshot is due when the applied entries have so many bytes.
  [[nodiscard]] uint64_t log_bytes_between_snapshots() const { return logs_.bytes / 2; }
  [[nodiscard]] DiskSpace space() const;

 private:
  struct Pair {
    FilePair names;
    BackgroundDisk& thread;
    uint64_t bytes = 0;
    uint64_t asked_bytes = 0;  // by the job
    std::shared_ptr<const BackgroundDisk::Job> job = nullptr;
    bool is_refused = false;  // it should be larger, but the disk had no space
    Micros retry_at = 0;

    [[nodiscard]] bool has_finished_job() const { return job && job->done; }
  };
  void grow(Pair& pair, uint64_t bytes, Micros now) const;

  Disk& directory_;
  const uint64_t unit_;
  Pair logs_;
  Pair snapshots_;
  uint64_t free_bytes_ = UINT64_MAX;
  Micros measure_free_at_ = 0;
};

}  // namespace chainring::raft
