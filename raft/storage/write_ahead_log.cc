#include "raft/storage/write_ahead_log.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "raft/storage/log_recovery.h"
#include "raft/storage/snapshot_writer.h"

namespace chainring::raft {
namespace {

// `file` is null when the segment is not open yet. A failed attempt may have left bytes from `position` on.
Status append_durably(Disk& disk, uint64_t number, std::unique_ptr<DiskFile>& file, uint64_t position,
                      std::string_view bytes, bool is_retry) {
  if (file == nullptr) {
    auto opened = disk.open(segment_name(number));
    if (!opened) return opened.status();
    file = *std::move(opened);
  }
  if (Status status = is_retry ? file->truncate(position) : Status(); !status) return status;
  if (Status status = file->append(bytes); !status) return status;
  if (Status status = file->sync(); !status) return status;
  return position == 0 ? disk.sync_directory() : Status();
}

}  // namespace

Result<WriteAheadLog::Opened> WriteAheadLog::open(Disk& disk, uint64_t segment_bytes) {
  Recovery recovery(disk);
  if (Status status = recovery.run(); !status) return status;
  std::unique_ptr<WriteAheadLog> log(new WriteAheadLog(disk, segment_bytes));
  for (const SegmentHeader& header : recovery.segments()) {
    log->segments_.push_back(Segment{header.number, header.last_index});
  }
  log->next_number_ = log->durable_below_ = recovery.next_number();
  Contents contents = recovery.take_contents();
  log->hard_state_ = contents.hard_state;
  log->snapshot_index_ = log->durable_snapshot_ = contents.snapshot.index;
  log->last_index_ = contents.entries.empty() ? contents.snapshot.index : contents.entries.back().index;
  log->last_term_ = contents.entries.empty() ? contents.snapshot.term : contents.entries.back().term;
  return Opened{std::move(log), std::move(contents)};
}

void WriteAheadLog::put(const HardState& hard_state) {
  hard_state_ = hard_state;
  begin_batch();
  put_record(RecordType::hard_state, encode(hard_state));
}

void WriteAheadLog::put(const Entry& entry) {
  ASSERT(entry.index > snapshot_index_, "a snapshot is not overwritten");
  ASSERT(entry.index <= last_index_ + 1, "a log has no gaps");
  begin_batch();
  put_record(RecordType::entry, encode(entry));
  last_index_ = entry.index;
  last_term_ = entry.term;
}

void WriteAheadLog::put(Snapshot snapshot) {
  ASSERT(batch_.empty() && !received_, "what is put before a snapshot is synced before it");
  ASSERT(snapshot.index > snapshot_index_, "a snapshot never takes the state back");
  if (snapshot_index_ != 0) older_snapshots_.push_back(snapshot_index_);
  last_index_ = snapshot_index_ = snapshot.index;
  last_term_ = snapshot.term;
  received_ = std::move(snapshot);
  file_.reset();  // the next write begins a segment, and its header invalidates the entries that the snapshot replaced
}

// A segment is begun only here, while the batch is empty, so everything before it is synced.
void WriteAheadLog::begin_batch() {
  if (!batch_.empty()) return;
  if (file_ && size_ < segment_bytes_) return;
  file_ = std::make_shared<OpenFile>();
  size_ = synced_ = 0;
  segments_.push_back(Segment{next_number_++, last_index_});
  append_segment_header(batch_, SegmentHeader{segments_.back().number, last_index_, last_term_});
  size_ = batch_.size();
  // A blank hard state is written only by put(), because its presence means that the server belongs to a group.
  if (hard_state_ != HardState{}) put_record(RecordType::hard_state, encode(hard_state_));
}

void WriteAheadLog::put_record(RecordType type, std::string_view payload) {
  const size_t before = batch_.size();
  append_record(batch_, segments_.back().number, size_, synced_, type, payload);
  size_ += batch_.size() - before;
}

WriteAheadLog::Work WriteAheadLog::take_batch() {
  return [received = std::exchange(received_, std::nullopt), bytes = std::exchange(batch_, {}), file = file_,
          number = next_number_ - 1, position = synced_, is_retry = false](Disk& disk) mutable {
    if (received) {
      if (Status status = write_snapshot(disk, *received, kReceivedTemporaryName); !status) return status;
      received.reset();
    }
    return bytes.empty() ? Status()
                         : append_durably(disk, number, *file, position, bytes, std::exchange(is_retry, true));
  };
}

void WriteAheadLog::batch_synced() {
  synced_ = size_;
  durable_below_ = next_number_;
  durable_snapshot_ = snapshot_index_;
}

void WriteAheadLog::adopt_snapshot(const SnapshotFile& file) {
  const Index index = file.index;
  ASSERT(index != snapshot_index_ && index <= last_index_, "a snapshot of the own state is of an entry of the log");
  if (index < snapshot_index_) return older_snapshots_.push_back(index);
  if (snapshot_index_ != 0) older_snapshots_.push_back(snapshot_index_);
  snapshot_index_ = durable_snapshot_ = index;
}

// A segment is needless when the next one is on disk, and begins at or before the snapshot.
WriteAheadLog::Work WriteAheadLog::take_deletions() {
  if (durable_snapshot_ != snapshot_index_) return nullptr;
  std::vector<std::string> names;
  for (const Index index : std::exchange(older_snapshots_, {})) names.push_back(snapshot_name(index));
  while (segments_.size() > 1 && segments_[1].number < durable_below_ && segments_[1].last_index <= snapshot_index_) {
    names.push_back(segment_name(segments_.front().number));
    segments_.erase(segments_.begin());
  }
  if (names.empty()) return nullptr;
  return [needless = std::move(names)](Disk& disk) {
    for (const std::string& name : needless) {
      if (Status status = disk.remove(name); !status) return status;
    }
    return Status();
  };
}

Result<Snapshot> WriteAheadLog::read_snapshot() const {
  ASSERT(snapshot_index_ > 0, "there is no snapshot");
  auto file = directory().read(snapshot_name(snapshot_index_));
  if (!file) return file.status();
  auto snapshot = decode_snapshot_file(*std::move(file));
  if (!snapshot) return Status(ErrorCode::corrupt, "the snapshot's file is damaged");
  return *std::move(snapshot);
}

}  // namespace chainring::raft
