#include "raft/storage/log_format.h"

#include <xxhash.h>

#include <charconv>

#include "base/bytes.h"
#include "base/text.h"

namespace chainring::raft {
namespace {

constexpr std::string_view kSegmentMagic = "CRWAL001";
constexpr std::string_view kCheckpointMagic = "CRWAL002";
constexpr std::string_view kSnapshotMagic = "CRSNAP02";
constexpr std::string_view kFirstSnapshotMagic = "CRSNAP01";
constexpr size_t kChecksumBytes = 8;
constexpr size_t kRecordTypeOffset = 20;
constexpr size_t kNumberDigits = 16;

uint64_t checksum(std::string_view bytes, uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

uint64_t read_u64(std::string_view bytes) {
  uint64_t value = 0;
  ByteReader reader(bytes);
  reader(value);
  return value;
}

std::string numbered_name(std::string_view prefix, uint64_t number, std::string_view suffix) {
  char digits[kNumberDigits];
  const auto end = std::to_chars(digits, digits + kNumberDigits, number, 16).ptr;
  const std::string_view shown(digits, static_cast<size_t>(end - digits));
  return concat(prefix, std::string(kNumberDigits - shown.size(), '0'), shown, suffix);
}

std::optional<uint64_t> parse_numbered_name(std::string_view name, std::string_view prefix, std::string_view suffix) {
  if (name.size() != prefix.size() + kNumberDigits + suffix.size()) return std::nullopt;
  const std::string_view digits = name.substr(prefix.size(), kNumberDigits);
  uint64_t number = 0;
  if (std::from_chars(digits.data(), digits.data() + digits.size(), number, 16).ec != std::errc()) return std::nullopt;
  if (numbered_name(prefix, number, suffix) != name) return std::nullopt;
  return number;
}

}  // namespace

std::string segment_name(uint64_t number) { return numbered_name("log-", number, ".wal"); }

std::string snapshot_name(Index index) { return numbered_name("snapshot-", index, ".snap"); }

std::optional<uint64_t> parse_segment_name(std::string_view name) { return parse_numbered_name(name, "log-", ".wal"); }

std::optional<Index> parse_snapshot_name(std::string_view name) {
  return parse_numbered_name(name, "snapshot-", ".snap");
}

bool is_temporary_name(std::string_view name) {
  return name == kSnapshotTemporaryName || name == kReceivedTemporaryName || name == kSegmentTemporaryName;
}

Status damaged(std::string_view file, std::string_view what) {
  return {ErrorCode::corrupt,
          concat(file, ": ", what, "; remove this server and add it again with an empty directory")};
}

std::string checkpoint_header_bytes(const CheckpointHeader& header) {
  const std::string covered = concat(kCheckpointMagic, encode(header));
  return covered + encode(checksum(covered, 0));
}

std::optional<CheckpointHeader> read_checkpoint_header(std::string_view file) {
  if (file.size() < kCheckpointHeaderBytes || !file.starts_with(kCheckpointMagic)) return std::nullopt;
  const std::string_view covered = file.substr(0, kCheckpointHeaderBytes - kChecksumBytes);
  if (read_u64(file.substr(covered.size())) != checksum(covered, 0)) return std::nullopt;
  const auto header = decode<CheckpointHeader>(covered.substr(kCheckpointMagic.size()));
  return header && header->snapshot_side < kSnapshotNames.size() ? header : std::nullopt;
}

void append_segment_header(std::string& out, const SegmentHeader& header) {
  const size_t start = out.size();
  ByteWriter writer(out);
  writer.raw(kSegmentMagic);
  writer(header.number, header.last_index, header.last_term);
  writer(checksum(std::string_view(out).substr(start), 0));
}

std::optional<SegmentHeader> read_segment_header(std::string_view file) {
  if (file.size() < kSegmentHeaderBytes || !file.starts_with(kSegmentMagic)) return std::nullopt;
  const size_t covered = kSegmentHeaderBytes - kChecksumBytes;
  if (read_u64(file.substr(covered)) != checksum(file.substr(0, covered), 0)) return std::nullopt;
  SegmentHeader header;
  ByteReader reader(file.substr(kSegmentMagic.size()));
  reader(header.number, header.last_index, header.last_term);
  return header;
}

void append_record(std::string& out, uint64_t number, uint64_t position, uint64_t synced, RecordType type,
                   std::string_view payload) {
  const size_t start = out.size();
  out.append(kLogFrameHeaderBytes, '\0').append(payload);
  finish_log_frame(std::span(out).subspan(start), {number, position}, synced, static_cast<uint8_t>(type));
}

std::optional<LogRecord> read_record(std::string_view file, uint64_t number, uint64_t position) {
  const auto frame = position > file.size() ? std::nullopt : read_log_frame(file.substr(position), {number, position});
  if (!frame) return std::nullopt;
  return LogRecord{RecordType{frame->type}, frame->synced, frame->payload,
                   position + kLogFrameHeaderBytes + frame->payload.size()};
}

bool was_synced(std::string_view file, uint64_t number, uint64_t position) {
  for (uint64_t later = position + 1; later + kRecordHeaderBytes <= file.size(); ++later) {
    // Megabytes of zeros and old records may follow, so the cheap tests come before the checksum.
    if (file[later + kRecordTypeOffset] == 0 || file[later + kRecordTypeOffset + 1] != 0) continue;
    if (read_u64(file.substr(later + kChecksumBytes)) > position && read_record(file, number, later)) return true;
  }
  return false;
}

std::string snapshot_file_head(const Snapshot& snapshot) {
  std::string head(kSnapshotMagic);
  ByteWriter{head}(snapshot.index, snapshot.term, snapshot.configuration);
  return head;
}

uint64_t snapshot_file_bytes(const Snapshot& snapshot) {
  return snapshot_file_head(snapshot).size() + snapshot.data.size() + kChecksumBytes;
}

std::optional<Snapshot> decode_snapshot_file(std::string file) {
  const std::string_view bytes = file;
  if (bytes.size() < kSnapshotMagic.size() + kChecksumBytes) return std::nullopt;
  if (bytes.starts_with(kFirstSnapshotMagic)) {
    const std::string_view body = bytes.substr(kFirstSnapshotMagic.size() + kChecksumBytes);
    if (read_u64(bytes.substr(kFirstSnapshotMagic.size())) != checksum(body, 0)) return std::nullopt;
    return decode<Snapshot>(body);
  }
  const std::string_view covered = bytes.substr(0, bytes.size() - kChecksumBytes);
  if (!covered.starts_with(kSnapshotMagic) || read_u64(bytes.substr(covered.size())) != checksum(covered, 0)) {
    return std::nullopt;
  }
  Snapshot snapshot;
  ByteReader reader(covered.substr(kSnapshotMagic.size()));
  reader(snapshot.index, snapshot.term, snapshot.configuration);
  if (reader.failed()) return std::nullopt;
  file.resize(covered.size());
  file.erase(0, covered.size() - reader.rest().size());
  snapshot.data = std::move(file);
  return snapshot;
}

}  // namespace chainring::raft
