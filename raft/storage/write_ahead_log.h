// A server's durable memory: entries, term and vote in segments of a write-ahead log, and the newest snapshot.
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
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/world/disk.h"
#include "raft/limits.h"
#include "raft/storage/log_format.h"
#include "raft/types.h"

namespace chainring::raft {

class WriteAheadLog {
 public:
  struct Contents {
    bool founded = false;  // the disk holds a group: put() was called at least once
    HardState hard_state;
    Snapshot snapshot;           // index 0: none
    std::vector<Entry> entries;  // the entries after the snapshot
  };
  struct Opened {
    std::unique_ptr<WriteAheadLog> log;
    Contents contents;
  };
  // A segment is full once it has `segment_bytes`.
  [[nodiscard]] static Result<Opened> open(Disk& disk, uint64_t segment_bytes = kSegmentBytesDefault);

  // Buffers a hard state or an entry for the next sync(). An entry replaces all entries from its index on.
  // REQUIRES: entry.index is at most one above the last one.
  void put(const HardState& hard_state);
  void put(const Entry& entry);
  // Makes everything put so far durable, with one sync of the file (group commit). After an error the process must end.
  [[nodiscard]] Status sync();

  // Both calls return when the snapshot is durable. They delete the segments that it makes needless.
  // REQUIRES: everything put is synced.
  // save_snapshot(): a snapshot of this server's own state. The log continues.
  [[nodiscard]] Status save_snapshot(const Snapshot& snapshot);
  // install_snapshot(): a snapshot from the leader. It replaces the log.
  [[nodiscard]] Status install_snapshot(const Snapshot& snapshot);
  // The newest snapshot. REQUIRES: there is one.
  [[nodiscard]] Result<Snapshot> read_snapshot() const;

 private:
  struct Segment {
    uint64_t number;
    Index last_index;  // of the log when the segment was begun
  };
  struct Recovery;

  WriteAheadLog(Disk& disk, uint64_t segment_bytes) : disk_(disk), segment_bytes_(segment_bytes) {}
  void begin_batch();
  void put_record(RecordType type, std::string_view payload);
  [[nodiscard]] Status write_snapshot_file(const Snapshot& snapshot);
  [[nodiscard]] Status delete_obsolete_segments();

  Disk& disk_;
  const uint64_t segment_bytes_;
  std::vector<Segment> segments_;  // ascending by number; the last one is open for writing when file_ or fresh_ is set
  uint64_t next_number_ = 1;
  std::unique_ptr<DiskFile> file_;  // of the last segment; null until the first write
  bool fresh_ = false;              // the last segment has no file yet
  uint64_t size_ = 0;               // of the last segment, including bytes not written yet
  uint64_t synced_ = 0;
  std::string batch_;
  HardState hard_state_;
  Index last_index_ = 0;
  Term last_term_ = 0;
  Index snapshot_index_ = 0;
};

}  // namespace chainring::raft
