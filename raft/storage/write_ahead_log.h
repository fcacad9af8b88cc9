// The LogStore of releases up to 0.5.0: segments of a write-ahead log, and a snapshot. It needs free disk space.
// raft/storage/log_format.h has the byte tables.
//
// What a crash can leave on disk, and what open() does with it:
//   - The last segment ends in an unfinished write: open() cuts the segment off at the first broken record, since
//     nothing relied on the rest. A broken record that a later one proves to have been synced is damage:
//     ErrorCode::corrupt. (Damage to the very last write cannot be told from a torn write.) Anything broken in an
//     earlier segment is damage too, because a segment is begun only when the one before it is synced.
//   - A new segment lacks its whole header or first record, or a snapshot is not yet renamed: open() removes the file.
//   - A snapshot from the leader is newer than the log, or contradicts it: open() drops the log's entries.
//   - Deleted files are back, because the directory was not synced: open() deletes them again.
//   - Bytes can be read although they were never synced, because only the process died: open() writes the last segment
//     anew and syncs it. No other segment can hold such bytes.
// Nothing is appended to a segment that open() found: the first write begins a new one.
//
// Thread-safety: none; one owner. Ownership: the disk is not owned and outlives the WriteAheadLog.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/world/disk.h"
#include "raft/limits.h"
#include "raft/storage/log_store.h"
#include "raft/types.h"

namespace chainring::raft {

class WriteAheadLog final : public LogStore {
 public:
  struct Opened {
    std::unique_ptr<WriteAheadLog> log;
    Contents contents;
  };
  // A segment is full once it has `segment_bytes`.
  [[nodiscard]] static Result<Opened> open(Disk& disk, uint64_t segment_bytes = kSegmentBytesDefault);

  void put(const HardState& hard_state) override;
  void put(const Entry& entry) override;
  void put(Snapshot snapshot) override;
  [[nodiscard]] Work take_batch() override;
  void batch_synced() override;

  [[nodiscard]] std::unique_ptr<SnapshotWriter> begin_snapshot(BackgroundDisk& disk,
                                                               const Snapshot& snapshot) const override {
    return std::make_unique<SnapshotWriter>(disk, snapshot, kSnapshotTemporaryName);
  }
  // REQUIRES: the snapshot's last entry is durable, or a newer snapshot was put.
  void adopt_snapshot(const SnapshotFile& file) override;
  [[nodiscard]] Work take_deletions() override;
  [[nodiscard]] Result<Snapshot> read_snapshot() const override;

 private:
  struct Segment {
    uint64_t number;
    Index last_index;  // of the log when the segment was begun
  };
  struct Recovery;
  using OpenFile = std::unique_ptr<DiskFile>;  // null until the first write

  WriteAheadLog(Disk& disk, uint64_t segment_bytes) : LogStore(disk), segment_bytes_(segment_bytes) {}
  void begin_batch();
  void put_record(RecordType type, std::string_view payload);

  const uint64_t segment_bytes_;
  std::vector<Segment> segments_;  // ascending by number
  uint64_t next_number_ = 1;
  uint64_t durable_below_ = 0;      // the segments with lower numbers have their first records on disk
  std::shared_ptr<OpenFile> file_;  // of the last segment, for the batches; null: the next write begins a segment
  uint64_t size_ = 0;               // of the last segment, including bytes not written yet
  uint64_t synced_ = 0;
  std::string batch_;
  HardState hard_state_;
  Index last_index_ = 0;
  Term last_term_ = 0;
  Index snapshot_index_ = 0;            // of the newest snapshot that was put or adopted
  Index durable_snapshot_ = 0;          // of the newest one on disk
  std::optional<Snapshot> received_;    // in the next batch
  std::vector<Index> older_snapshots_;  // whose files are still to be deleted
};

}  // namespace chainring::raft
