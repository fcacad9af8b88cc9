// A LogStore in four files that are overwritten in place. It creates, renames and shortens no file, so it works on a
// full disk [owned-space]. raft/storage/log_format.h has the byte tables, and a Reservation makes the files.
//
// One of the two log files is current. It has the hard state and all entries after the snapshot, and its header names
// the file of that snapshot. A batch is appended to it with one sync. A *checkpoint* moves the log to the other file:
//   1. It writes a header, the hard state and the entries after the newest snapshot to that file, and syncs it.
//   2. It erases the header of the old file, and syncs that. So damage to the new file cannot bring old votes back.
// A batch is a checkpoint if it is the first one after a start or after a snapshot, or if it does not fit into the rest
// of the file. A new snapshot goes to the snapshot file that the current log does not name.
//
// What a crash can leave on disk, and what open() does with it:
//   - A checkpoint or a snapshot is unfinished: the old log and its snapshot are still whole, and count.
//   - Both logs are whole: the one with the higher generation counts.
//   - The log ends in an unfinished write: it ends before the first broken record. A broken record that a later one
//     proves to have been synced is damage: ErrorCode::corrupt.
//   - Bytes can be read although they were never synced, because only the process died: `repair` writes them again.
//
// An entry that does not fit waits for a larger file or for a snapshot, but votes do not wait with it. The last part of
// the log is kept for the entries of new leaders. Each stored entry records the commit index, so a follower can compact
// a full log after a restart, before a new leader has committed anything. A server that begins to campaign forgets the
// uncommitted entries that it had no room for. A follower ignores the chunks of a snapshot that go beyond its files,
// until the files have grown.
//
// Thread-safety: none; one owner. Memory: it keeps a copy of the entries after the snapshot.
#pragma once

#include <algorithm>
#include <deque>
#include <optional>
#include <string>

#include "base/random.h"
#include "raft/storage/log_store.h"

namespace chainring::raft {

class ReservedLog final : public LogStore {
 public:
  struct Opened {
    std::unique_ptr<ReservedLog> log;  // null: the directory is for a WriteAheadLog
    Contents contents;
    Work repair;  // It must succeed before anything is written, and before a peer hears of the contents.
  };
  // It only reads.
  [[nodiscard]] static Result<Opened> open(Disk& disk, Random& random);
  // An empty log. Its first batch replaces the files of a WriteAheadLog, so all their contents must be put before.
  // REQUIRES: the four files exist durably.
  ReservedLog(Disk& disk, Random& random);

  // The size of each log file. A batch goes beyond it only if an entry was put that needs more.
  void set_capacity(uint64_t bytes) { capacity_ = bytes; }
  // The entries that are put from now on record this commit index, or their own index if that is lower.
  void set_committed(Index index) { committed_ = std::max(committed_, index); }
  // The highest commit index that was set, or that open() has found.
  [[nodiscard]] Index committed() const { return committed_; }
  // The capacity that put(entry) needs. A data entry has to leave some room for the entries of new leaders.
  [[nodiscard]] uint64_t capacity_for(const Entry& entry) const;
  // The bytes of the entries after the snapshot, up to and including `index`.
  [[nodiscard]] uint64_t bytes_through(Index index) const;
  [[nodiscard]] bool has_batch() const { return has_news_ || !has_spare_snapshot_file(); }
  // False from a new snapshot until the next batch is synced, because the log on disk still needs the old one.
  [[nodiscard]] bool has_spare_snapshot_file() const { return snapshot_side_ == durable_snapshot_side_; }

  void put(const HardState& hard_state) override;  // It is written before the entries of its batch.
  void put(const Entry& entry) override;           // An entry that the snapshot includes is ignored.
  // REQUIRES: the batch runs after all jobs of earlier SnapshotWriters, whose snapshots are not adopted.
  void put(Snapshot snapshot) override;
  [[nodiscard]] Work take_batch() override;
  void batch_synced() override { durable_snapshot_side_ = header_.snapshot_side; }

  // REQUIRES: has_spare_snapshot_file().
  [[nodiscard]] std::unique_ptr<SnapshotWriter> begin_snapshot(BackgroundDisk& disk,
                                                               const Snapshot& snapshot) const override;
  // The snapshot counts from the next batch on. It may include entries that were never put.
  void adopt_snapshot(const SnapshotFile& file) override;
  [[nodiscard]] Result<Snapshot> read_snapshot() const override;

 private:
  struct Kept {
    Term term = 0;
    std::string payload;
    uint64_t end = 0;  // the sum of the sizes of the records up to this one, from an arbitrary start
  };
  class Files;

  [[nodiscard]] Result<Work> load(std::string_view file, Contents& contents);
  [[nodiscard]] bool replay(const LogRecord& record, Contents& contents);
  [[nodiscard]] Index last_index() const { return snapshot_.index + entries_.size(); }
  [[nodiscard]] std::string take_records(uint64_t synced);
  [[nodiscard]] Work take_checkpoint();

  const std::shared_ptr<Files> files_;  // belongs to the work
  uint64_t next_salt_;
  uint64_t capacity_ = 0;
  CheckpointHeader header_;  // of the last checkpoint that was taken or loaded
  uint64_t size_ = 0;        // of the log in its file; 0: this object has not written yet
  HardState hard_state_;
  Index committed_ = 0;
  SnapshotFile snapshot_;  // the newest
  uint8_t snapshot_side_ = 0;
  uint8_t durable_snapshot_side_ = 0;
  std::deque<Kept> entries_;
  // The next batch:
  bool has_news_ = false;
  bool has_new_hard_state_ = false;
  Index unwritten_from_ = 1;
  std::optional<Snapshot> received_;
};

}  // namespace chainring::raft
