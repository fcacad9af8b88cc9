// The frame of an entry in a log file. Raft's log and the nodes' append-only logs use it. Everything is little-endian.
//
//   offset  size  field
//        0     8  XXH3-64 of bytes 8.., seeded with the number of the file and the frame's position, so that no old or
//                 misplaced block is taken for a frame
//        8     8  synced: how many bytes of the file were certainly on disk when the frame was written
//       16     4  length of the payload
//       20     1  type: 1 or 2; the log gives it a meaning
//       21     3  zero
//       24     -  payload
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace chainring {

inline constexpr size_t kLogFrameHeaderBytes = 24;

// Where a frame stands.
struct FramePlace {
  uint64_t file = 0;  // any number that tells the file from others
  uint64_t position = 0;
};

struct LogFrame {
  uint8_t type = 0;
  uint64_t synced = 0;
  std::string_view payload;
};

// Fills in the header. REQUIRES: `frame` has kLogFrameHeaderBytes of any value, and then a payload below 4 GiB.
void finish_log_frame(std::span<char> frame, FramePlace place, uint64_t synced, uint8_t type);
// The size of the frame that begins with these bytes, by its header alone. Returns nothing when the header is cut short
// or cannot be one.
[[nodiscard]] std::optional<size_t> log_frame_size(std::string_view bytes, uint64_t position);
// The frame at the front of `bytes`; nothing when it is cut short or damaged. Lifetime of the payload: that of `bytes`.
[[nodiscard]] std::optional<LogFrame> read_log_frame(std::string_view bytes, FramePlace place);

}  // namespace chainring
