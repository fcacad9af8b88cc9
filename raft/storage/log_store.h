// A server's durable memory: its term, its vote, its newest snapshot and the entries after that. ReservedLog is the
// current form. WriteAheadLog is the form of releases up to 0.5.0, which a server uses until it may write the current
// one and has reserved the space for it.
//
// A store decides what is written, and hands it out as work for a disk's thread [sync-beside].
//
// A new directory also begins with a WriteAheadLog, whose files need free space. The server moves its log to the
// ReservedLog in one atomic step [owned-space].
//
// Thread-safety: none; one owner. Ownership: the disk is not owned and outlives the store.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "raft/storage/snapshot_writer.h"

namespace chainring::raft {

class LogStore {
 public:
  struct Contents {
    bool founded = false;  // the disk holds a group: put() was called at least once
    HardState hard_state;
    Snapshot snapshot;           // index 0: none
    std::vector<Entry> entries;  // the entries after the snapshot
  };
  // Any thread may run it. After ErrorCode::resource_exhausted the work of a batch may run again, because it then
  // writes all its bytes again. After any other error the process must end.
  using Work = std::function<Status(Disk&)>;

  explicit LogStore(Disk& disk) : disk_(disk) {}
  virtual ~LogStore() = default;

  // These add to the next batch. REQUIRES: no batch is in flight.
  virtual void put(const HardState& hard_state) = 0;
  // It replaces all entries from its index on. REQUIRES: entry.index is at most one above the last one.
  virtual void put(const Entry& entry) = 0;
  // A snapshot from the leader, which replaces the log. REQUIRES: it comes first in its batch.
  virtual void put(Snapshot snapshot) = 0;
  // Returns the work that makes the batch durable (group commit). The batch is in flight until the work has succeeded,
  // and batch_synced() is called.
  [[nodiscard]] virtual Work take_batch() = 0;
  virtual void batch_synced() = 0;
  // Both at once, on the caller's thread.
  [[nodiscard]] Status sync() {
    Status status = take_batch()(disk_);
    if (status.ok()) batch_synced();
    return status;
  }

  // Begins the file for a snapshot of this server's own state. The data of `snapshot` is not used.
  [[nodiscard]] virtual std::unique_ptr<SnapshotWriter> begin_snapshot(BackgroundDisk& disk,
                                                                       const Snapshot& snapshot) const = 0;
  // That file is durable. The log continues.
  virtual void adopt_snapshot(const SnapshotFile& file) = 0;
  // Returns the work that deletes the files which snapshots have made needless; nullptr when there are none.
  [[nodiscard]] virtual Work take_deletions() { return nullptr; }
  // The newest snapshot. It waits for the disk. REQUIRES: there is one.
  [[nodiscard]] virtual Result<Snapshot> read_snapshot() const = 0;

 protected:
  [[nodiscard]] const Disk& directory() const { return disk_; }

 private:
  Disk& disk_;
};

}  // namespace chainring::raft
