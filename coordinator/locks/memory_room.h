// Which requests the leader refuses so that the state fits into the memory of every coordinator [state-fits]. Only the
// leader decides, before it logs a request. So the coordinators may differ in their memory, and in their release.
//
// The size includes all copies: one snapshot that is written, sent or installed, and what the node and the router of
// the same host keep. A coordinator drops its old state before it loads a snapshot. Stored replies count for half of
// the limit at most, because no client can remove those of a router that is gone. From a quarter on, the leader bounces
// writes earlier. Before cluster version 36, the leader knows only its own limit.
//
// Pure. Thread-safety: none; one owner. Units: bytes, as State::memory_bytes() counts them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "coordinator/locks/disk_room.h"

namespace chainring::coordinator {

struct MemoryLimit {
  std::string_view coordinator;  // whose limit it is
  uint64_t bytes = UINT64_MAX;
};

class MemoryRoom {
 public:
  // Requests that may serve a holder can exceed the limit by a sixteenth, or by this much if that is more. Those that
  // give something up have twice that margin.
  static constexpr uint64_t kMarginBytesMin = uint64_t{256} << 10;

  // Call it in each turn of a term, with the size of the applied state.
  void follow(uint64_t used, uint64_t limit);
  [[nodiscard]] bool admits(uint64_t used, uint64_t limit, const Growth& growth) const;

 private:
  uint64_t limit_ = 0;
  // The least size of the state under this limit. A state that was too large from the start has its margins above it.
  uint64_t least_used_ = 0;
};

// Whether the status warns.
[[nodiscard]] constexpr bool is_nearly_full(uint64_t used, uint64_t limit) { return used >= limit / 5 * 4; }
[[nodiscard]] std::string full_memory_error(const MemoryLimit& limit);

}  // namespace chainring::coordinator
