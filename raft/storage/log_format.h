// The file formats of raft/storage/write_ahead_log.h. Everything is little-endian; checksums are XXH3-64.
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
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/world/log_frame.h"
#include "raft/types.h"

namespace chainring::raft {

inline constexpr size_t kSegmentHeaderBytes = 40;
inline constexpr size_t kRecordHeaderBytes = kLogFrameHeaderBytes;
inline constexpr std::string_view kSnapshotTemporaryName = "snapshot.tmp";
inline constexpr std::string_view kReceivedTemporaryName = "received.tmp";
inline constexpr std::string_view kSegmentTemporaryName = "log.tmp";  // a segment that open() rewrites

enum class RecordType : uint8_t { entry = 1, hard_state = 2 };

struct SegmentHeader {
  uint64_t number = 0;
  Index last_index = 0;
  Term last_term = 0;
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

void append_segment_header(std::string& out, const SegmentHeader& header);
// Returns nothing when the header is cut short or damaged.
[[nodiscard]] std::optional<SegmentHeader> read_segment_header(std::string_view file);

// Appends a record for `position` of segment `number`.
void append_record(std::string& out, uint64_t number, uint64_t position, uint64_t synced, RecordType type,
                   std::string_view payload);
// The record at `position`; nothing when it is cut short or damaged. Lifetime of the payload: that of `file`.
[[nodiscard]] std::optional<LogRecord> read_record(std::string_view file, uint64_t number, uint64_t position);

// Whether a record after `position` proves that the bytes at `position` were synced. If so, a broken record there was
// damaged later. If not, it is a write that a crash cut off.
[[nodiscard]] bool was_synced(std::string_view file, uint64_t number, uint64_t position);

// The bytes of a snapshot file before the snapshot's data, which is not used. The data follows, then the checksum.
[[nodiscard]] std::string snapshot_file_head(const Snapshot& snapshot);
// Takes the bytes of a whole file of either form. They may be hundreds of megabytes, so they are not copied.
[[nodiscard]] std::optional<Snapshot> decode_snapshot_file(std::string file);

}  // namespace chainring::raft
