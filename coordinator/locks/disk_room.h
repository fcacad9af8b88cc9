// Which requests the leader refuses so that the state fits into the disk space of every coordinator [growth-refused].
//
// New locks, functions and users are refused first. Scripts, revocations and changes of existing locks may use
// kHoldersBytes more. The entries of the ring are never refused, and a margin of 1 MiB is left for them. A request
// above kEntryBytesMax needs room for four times its size, because the logs may have to grow for it.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace chainring::coordinator {

// What a request asks of the disks and of the memory.
struct Growth {
  uint64_t state_bytes = 0;  // that it adds to a snapshot
  uint64_t entry_bytes = 0;  // that it adds to the log
  // It may be part of a renewal or a release, such as a helper key or a script. So it is refused later than new locks.
  bool may_serve_holder = false;
  uint64_t memory_bytes = 0;  // that it adds to State::memory_bytes()
  bool gives_up = false;      // it releases a lock or revokes a right, so memory is refused to it last
};

// The disk of one coordinator.
struct DiskRoom {
  // While a disk is full, a request may log so much. A batch with such a request fits into the smallest log.
  static constexpr uint64_t kEntryBytesMax = uint64_t{1} << 20;
  static constexpr uint64_t kHoldersBytes = uint64_t{256} << 10;  // beyond `state_bytes_max`

  bool is_full = false;
  uint64_t state_bytes_max = UINT64_MAX;  // as in raft::DiskSpace

  [[nodiscard]] bool admits(uint64_t state_bytes, const Growth& growth) const;
};

[[nodiscard]] std::string full_disk_error(std::string_view coordinator);

}  // namespace chainring::coordinator
