// The file formats of the two kinds of LogStore. Everything is little-endian; checksums are XXH3-64.
//
// A WriteAheadLog has segments and a snapshot.
//
// Segment "log-<number, 16 hex digits>.wal":
//
//   offset  size  field
//        0     8  "CRWAL001"
//        8     8  number of the segment; consecutive
//       16     8  index of the last entry of the log when the segment was begun (0: none). What earlier segments hold
//                 beyond it, or at it with another term, no longer counts: a snapshot replaced it.
//       24     8  term of that entry
//       32     8  checksum of bytes 0..31
//       40     -  records, one after the other
//
// A record is a frame (base/world/log_frame.h) whose checksum is seeded with the segment's number. Its type is 1 for an
// Entry and 2 for a HardState, and its payload is that value, encoded by base/bytes.h.
//
// An entry replaces all entries from its index on. The first record of each segment is the hard state, unless that is
// still blank. So earlier segments can be deleted.
//
// Snapshot "snapshot-<index, 16 hex digits>.snap". It is written as "snapshot.tmp", or as "received.tmp" if a leader
// has sent it, then synced and renamed:
//
//        0     8  "CRSNAP02"
//        8     -  index, term and configuration, encoded by base/bytes.h
//        -     -  the state machine's data
//        -     8  checksum of all bytes before it
//
// Released programs wrote another form, which is still read:
//
//        0     8  "CRSNAP01"
//        8     8  checksum of bytes 16..
//       16     -  Snapshot, encoded by base/bytes.h
//
// A ReservedLog has four files. In each of them, old bytes or zeros follow the contents. "snapshot.0" and "snapshot.1"
// begin with a snapshot in the form CRSNAP02. "log.0" and "log.1" have the even and the odd generations:
//
//        0     8  "CRWAL002"
//        8     8  generation: the number of the checkpoint, from 1
//       16     8  salt: a random seed for the checksums of the records, so that no old bytes pass for a record
//       24     8  position after the last record of the checkpoint
//       32    24  index (0: none), term and size in bytes of the snapshot
//       56     1  which snapshot file has it
//       57     8  checksum of bytes 0..56
//       65     -  records: the hard state and the entries of the checkpoint, and then later batches
//
// There, the payload of an entry's record begins with 8 more bytes: an index, at most that of the entry, up to which
// the log was known to be committed.
//
// Thread-safety: pure functions.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/world/log_frame.h"
#include "raft/types.h"

namespace chainring::raft {

inline constexpr size_t kSegmentHeaderBytes = 40;
inline constexpr size_t kRecordHeaderBytes = kLogFrameHeaderBytes;
inline constexpr std::string_view kSnapshotTemporaryName = "snapshot.tmp";
inline constexpr std::string_view kReceivedTemporaryName = "received.tmp";
inline constexpr std::string_view kSegmentTemporaryName = "log.tmp";  // a segment that a released program was rewriting
inline constexpr size_t kCheckpointHeaderBytes = 65;
inline constexpr size_t kEntryOverheadBytesMax = kRecordHeaderBytes + 32;  // of an entry's record, beside its data

using FilePair = std::array<std::string_view, 2>;
inline constexpr FilePair kLogNames = {"log.0", "log.1"};
inline constexpr FilePair kSnapshotNames = {"snapshot.0", "snapshot.1"};

enum class RecordType : uint8_t { entry = 1, hard_state = 2 };

struct SegmentHeader {
  uint64_t number = 0;
  Index last_index = 0;
  Term last_term = 0;
};

struct SnapshotFile {
  Index index = 0;
  Term term = 0;
  uint64_t bytes = 0;
  void fields(auto& a) { a(index, term, bytes); }
};

struct CheckpointHeader {
  uint64_t generation = 0;
  uint64_t salt = 0;
  uint64_t end = 0;
  SnapshotFile snapshot;
  uint8_t snapshot_side = 0;
  void fields(auto& a) { a(generation, salt, end, snapshot, snapshot_side); }
};

struct LogRecord {
  RecordType type{};
  uint64_t synced = 0;
  std::string_view payload;
  uint64_t end = 0;  // position after the record
};

[[nodiscard]] std::string segment_name(uint64_t number);
[[nodiscard]] std::string snapshot_name(Index index);
[[nodiscard]] std::optional<uint64_t> parse_segment_name(std::string_view name);
[[nodiscard]] std::optional<Index> parse_snapshot_name(std::string_view name);
[[nodiscard]] bool is_temporary_name(std::string_view name);
// The error for a damaged file, with advice.
[[nodiscard]] Status damaged(std::string_view file, std::string_view what);

[[nodiscard]] std::string checkpoint_header_bytes(const CheckpointHeader& header);
// Returns nothing when the header is cut short, erased or damaged.
[[nodiscard]] std::optional<CheckpointHeader> read_checkpoint_header(std::string_view file);

void append_segment_header(std::string& out, const SegmentHeader& header);
// Returns nothing when the header is cut short or damaged.
[[nodiscard]] std::optional<SegmentHeader> read_segment_header(std::string_view file);

// Appends a record for `position` of a file. `number` is the number of a segment, or the salt of a checkpoint.
void append_record(std::string& out, uint64_t number, uint64_t position, uint64_t synced, RecordType type,
                   std::string_view payload);
// The record at `position`; nothing when it is cut short or damaged. Lifetime of the payload: that of `file`.
[[nodiscard]] std::optional<LogRecord> read_record(std::string_view file, uint64_t number, uint64_t position);

// Whether a record after `position` proves that the bytes at `position` were synced. If so, a broken record there was
// damaged later. If not, it is a write that a crash cut off.
[[nodiscard]] bool was_synced(std::string_view file, uint64_t number, uint64_t position);

// The bytes of a snapshot file before the snapshot's data, which is not used. The data follows, then the checksum.
[[nodiscard]] std::string snapshot_file_head(const Snapshot& snapshot);
[[nodiscard]] uint64_t snapshot_file_bytes(const Snapshot& snapshot);
// Takes the bytes of a whole file of either form. They may be hundreds of megabytes, so they are not copied.
[[nodiscard]] std::optional<Snapshot> decode_snapshot_file(std::string file);

}  // namespace chainring::raft
