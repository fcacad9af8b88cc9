// Bounds on what a server queues, sends and keeps. Tests use smaller ones.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>

namespace chainring::raft {

struct Limits {
  uint64_t proposal_bytes_max = uint64_t{16} << 20;      // data of one entry
  uint64_t append_bytes_max = uint64_t{256} << 10;       // entries of one message, unless the first alone is longer
  uint32_t appends_in_flight_max = 64;                   // to one peer
  uint64_t uncommitted_bytes_max = uint64_t{64} << 20;   // with more, proposals are refused
  uint64_t uncommitted_entries_max = uint64_t{1} << 16;  // the same, by number of entries
  uint64_t reads_pending_max = uint64_t{1} << 16;
  uint64_t snapshot_chunk_bytes = uint64_t{512} << 10;
  uint64_t snapshot_bytes_max = uint64_t{1} << 30;  // a follower refuses longer ones
  uint64_t lag_entries_max = 1000;                  // a server that lacks at most this many entries counts as caught up
};

inline constexpr uint64_t kSegmentBytesDefault = uint64_t{8} << 20;  // a longer segment of the log is full
// Each of the four files of a ReservedLog has a multiple of this size.
inline constexpr uint64_t kReservedUnitBytesDefault = uint64_t{4} << 20;
// With this many bytes of applied entries in memory a snapshot is due, unless the owner has set a lower limit.
inline constexpr uint64_t kLogBytesMax = uint64_t{64} << 20;

}  // namespace chainring::raft
