#include "raft/storage/reserved_log.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "raft/configuration.h"

namespace chainring::raft {
namespace {

constexpr uint64_t kHardStateRecordBytes = kRecordHeaderBytes + sizeof(Term) + sizeof(ServerId);
constexpr uint64_t kPageBytes = 4096;

// The kernel reads a page that is not cached before it overwrites a part of it. So a write that begins a page fills the
// rest of it with zeros, as far as the file goes.
std::string padded(std::string bytes, uint64_t position, uint64_t capacity) {
  const uint64_t end = position + bytes.size();
  const uint64_t page = (end - 1) / kPageBytes * kPageBytes;
  if (page >= position && end < capacity) bytes.resize(std::min(page + kPageBytes, capacity) - position);
  return bytes;
}

std::string_view log_name(uint64_t generation) { return kLogNames[generation % 2]; }

bool has_whole_checkpoint(std::string_view file, const CheckpointHeader& header) {
  for (uint64_t position = kCheckpointHeaderBytes; position < header.end;) {
    const auto record = read_record(file, header.salt, position);
    if (!record) return false;
    position = record->end;
  }
  return true;
}

// The newest comes first.
Result<std::vector<CheckpointHeader>> read_headers(const Disk& disk) {
  std::vector<CheckpointHeader> headers;
  for (const std::string_view name : kLogNames) {
    const auto bytes = disk.read_part(name, 0, kCheckpointHeaderBytes);
    if (!bytes && bytes.status().code() != ErrorCode::not_found) return bytes.status();
    if (const auto header = bytes ? read_checkpoint_header(*bytes) : std::nullopt) headers.push_back(*header);
  }
  std::ranges::sort(headers, std::greater(), &CheckpointHeader::generation);
  return headers;
}

// The directory is synced even if they are gone, because an earlier process may have removed them without a sync.
Status remove_released_files(Disk& disk) {
  const auto names = disk.list();
  if (!names) return names.status();
  for (const std::string& name : *names) {
    if (!parse_segment_name(name) && !parse_snapshot_name(name) && !is_temporary_name(name)) continue;
    if (Status status = disk.remove(name); !status) return status;
  }
  return disk.sync_directory();
}

}  // namespace

// The two log files, which stay open.
class ReservedLog::Files {
 public:
  Status write(Disk& disk, uint64_t generation, uint64_t position, std::string_view bytes) {
    std::unique_ptr<DiskFile>& file = files_[generation % 2];
    if (file == nullptr) {
      auto opened = disk.open(log_name(generation));
      if (!opened) return opened.status();
      file = *std::move(opened);
    }
    if (Status status = file->write_at(position, bytes); !status) return status;
    return file->sync();
  }
  Status erase_header(Disk& disk, uint64_t generation) {
    return write(disk, generation, 0, std::string(kCheckpointHeaderBytes, '\0'));
  }

 private:
  std::array<std::unique_ptr<DiskFile>, 2> files_;
};

ReservedLog::ReservedLog(Disk& disk, Random& random)
    : LogStore(disk), files_(std::make_shared<Files>()), next_salt_(random.next()) {}

Result<ReservedLog::Opened> ReservedLog::open(Disk& disk, Random& random) {
  const auto headers = read_headers(disk);
  if (!headers) return headers.status();
  for (const CheckpointHeader& header : *headers) {
    const auto file = disk.read(log_name(header.generation));
    if (!file) return file.status();
    if (!has_whole_checkpoint(*file, header)) continue;
    Opened opened{std::make_unique<ReservedLog>(disk, random), {}, nullptr};
    opened.log->header_ = header;
    auto repair = opened.log->load(*file, opened.contents);
    if (!repair) return repair.status();
    opened.repair = *std::move(repair);
    return opened;
  }
  // The files are made beside a segment, which stays until the first checkpoint is whole.
  const auto names = disk.list();
  if (!names) return names.status();
  const auto is_segment = [](const std::string& name) { return parse_segment_name(name).has_value(); };
  if (std::ranges::find_first_of(*names, kLogNames) == names->end() || std::ranges::any_of(*names, is_segment)) {
    return Opened();
  }
  return damaged(concat(kLogNames[0], " and ", kLogNames[1]), "damaged log");
}

Result<LogStore::Work> ReservedLog::load(std::string_view file, Contents& contents) {
  contents.founded = true;
  snapshot_ = header_.snapshot;
  snapshot_side_ = durable_snapshot_side_ = header_.snapshot_side;
  if (snapshot_.index > 0) {
    auto snapshot = read_snapshot();
    if (!snapshot) return snapshot.status();
    contents.snapshot = *std::move(snapshot);
  }
  const std::string_view name = log_name(header_.generation);
  uint64_t position = kCheckpointHeaderBytes, synced = 0;
  while (const auto record = read_record(file, header_.salt, position)) {
    if (!replay(*record, contents)) return damaged(name, concat("invalid record at ", position));
    position = record->end;
    synced = record->synced;
  }
  if (was_synced(file, header_.salt, position)) return damaged(name, concat("damaged record at ", position));
  return Work([files = files_, generation = header_.generation, synced,
               last_batch = std::string(file.substr(synced, position - synced))](Disk& disk) {
    if (Status status = files->write(disk, generation, synced, last_batch); !status) return status;
    if (Status status = files->erase_header(disk, generation + 1); !status) return status;
    return remove_released_files(disk);
  });
}

bool ReservedLog::replay(const LogRecord& record, Contents& contents) {
  if (record.type == RecordType::hard_state) {
    const auto state = decode<HardState>(record.payload);
    if (!state || state->term < hard_state_.term) return false;
    contents.hard_state = hard_state_ = *state;
    return true;
  }
  const auto known = decode<Index>(record.payload.substr(0, sizeof(Index)));
  if (!known) return false;
  auto entry = decode<Entry>(record.payload.substr(sizeof(Index)));
  if (!entry || entry->index <= snapshot_.index || entry->index > last_index() + 1) return false;
  if (entry->kind > EntryKind::no_op || *known > entry->index) return false;
  if (entry->kind == EntryKind::configuration && !configuration_of(*entry)) return false;
  contents.entries.resize(entry->index - snapshot_.index - 1);
  if (entry->term < (contents.entries.empty() ? snapshot_.term : contents.entries.back().term)) return false;
  set_committed(*known);
  put(*entry);
  contents.entries.push_back(*std::move(entry));
  return true;
}

uint64_t ReservedLog::bytes_through(Index index) const {
  index = std::min(index, last_index());
  if (index <= snapshot_.index) return 0;
  const Kept& first = entries_.front();
  return entries_[index - snapshot_.index - 1].end - first.end + kRecordHeaderBytes + first.payload.size();
}

uint64_t ReservedLog::capacity_for(const Entry& entry) const {
  if (entry.index <= snapshot_.index) return 0;
  const uint64_t bytes = kCheckpointHeaderBytes + kHardStateRecordBytes + bytes_through(entry.index - 1) +
                         kEntryOverheadBytesMax + entry.data.size();
  return entry.kind == EntryKind::data ? bytes + bytes / 16 : bytes;
}

void ReservedLog::put(const HardState& hard_state) {
  hard_state_ = hard_state;
  has_news_ = has_new_hard_state_ = true;
}

void ReservedLog::put(const Entry& entry) {
  ASSERT(entry.index <= last_index() + 1, "a log has no gaps");
  if (entry.index <= snapshot_.index) return;
  entries_.resize(entry.index - snapshot_.index - 1);
  std::string payload = encode(std::min(committed_, entry.index));
  ByteWriter{payload}(entry);
  const uint64_t end = (entries_.empty() ? 0 : entries_.back().end) + kRecordHeaderBytes + payload.size();
  entries_.push_back({entry.term, std::move(payload), end});
  unwritten_from_ = std::min(unwritten_from_, entry.index);
  has_news_ = true;
}

void ReservedLog::put(Snapshot snapshot) {
  entries_.clear();
  adopt_snapshot({snapshot.index, snapshot.term, snapshot_file_bytes(snapshot)});
  received_ = std::move(snapshot);
}

std::unique_ptr<SnapshotWriter> ReservedLog::begin_snapshot(BackgroundDisk& disk, const Snapshot& snapshot) const {
  ASSERT(has_spare_snapshot_file(), "a snapshot that a log needs is not overwritten");
  return std::make_unique<SnapshotWriter>(disk, snapshot, FileWriter::InPlace{kSnapshotNames[1 - snapshot_side_]});
}

void ReservedLog::adopt_snapshot(const SnapshotFile& file) {
  ASSERT(file.index > snapshot_.index, "a snapshot never takes the state back");
  const uint64_t included = file.index - snapshot_.index;
  const bool log_continues = included <= entries_.size() && entries_[included - 1].term == file.term;
  entries_.erase(entries_.begin(),
                 log_continues ? entries_.begin() + static_cast<std::ptrdiff_t>(included) : entries_.end());
  snapshot_ = file;
  snapshot_side_ = 1 - durable_snapshot_side_;
}

std::string ReservedLog::take_records(uint64_t synced) {
  std::string bytes;
  const auto add = [&](RecordType type, std::string_view payload) {
    append_record(bytes, header_.salt, size_ + bytes.size(), synced, type, payload);
  };
  if (has_new_hard_state_) add(RecordType::hard_state, encode(hard_state_));
  for (; unwritten_from_ <= last_index(); ++unwritten_from_) {
    add(RecordType::entry, entries_[unwritten_from_ - snapshot_.index - 1].payload);
  }
  has_news_ = has_new_hard_state_ = false;
  size_ += bytes.size();
  return bytes;
}

LogStore::Work ReservedLog::take_batch() {
  const uint64_t more = kHardStateRecordBytes + bytes_through(last_index()) - bytes_through(unwritten_from_ - 1);
  // Nothing is appended to a log that open() found, because whole records may follow its torn one.
  if (size_ == 0 || !has_spare_snapshot_file() || size_ + more > capacity_) return take_checkpoint();
  const uint64_t position = size_;
  return [files = files_, generation = header_.generation, position,
          bytes = padded(take_records(position), position, capacity_)](Disk& disk) {
    return files->write(disk, generation, position, bytes);
  };
}

LogStore::Work ReservedLog::take_checkpoint() {
  header_ = {header_.generation + 1, next_salt_++, 0, snapshot_, snapshot_side_};
  size_ = kCheckpointHeaderBytes;
  has_new_hard_state_ = true;
  unwritten_from_ = snapshot_.index + 1;
  std::string records = take_records(0);
  header_.end = size_;
  records.insert(0, checkpoint_header_bytes(header_));
  return [files = files_, header = header_, bytes = padded(std::move(records), 0, capacity_),
          received = std::exchange(received_, std::nullopt)](Disk& disk) {
    if (received) {
      const FileWriter::InPlace file{kSnapshotNames[header.snapshot_side]};
      if (Status status = write_snapshot(disk, *received, file); !status) return status;
    }
    if (Status status = files->write(disk, header.generation, 0, bytes); !status) return status;
    return header.generation == 1 ? remove_released_files(disk) : files->erase_header(disk, header.generation - 1);
  };
}

Result<Snapshot> ReservedLog::read_snapshot() const {
  ASSERT(snapshot_.index > 0, "there is no snapshot");
  const std::string_view name = kSnapshotNames[snapshot_side_];
  auto file = directory().read_part(name, 0, snapshot_.bytes);
  if (!file) return file.status();
  auto snapshot = decode_snapshot_file(*std::move(file));
  if (!snapshot || snapshot->index != snapshot_.index || !is_valid(snapshot->configuration)) {
    return damaged(name, "damaged snapshot");
  }
  return *std::move(snapshot);
}

}  // namespace chainring::raft
