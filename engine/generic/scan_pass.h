// Decides when a walk over all slots begins again, because keys may have moved behind it [walks-repeat].
//
// A *pass* counts only if it lies within one era (protocol::KeyMove). During a move it takes two passes. A key moves
// once, so a key that has escaped the first pass stays where it is during the second.
//
// Between two calls of SCAN, the lowest 8 bits of the cursor hold the state. A position has zeros there unless its slot
// has hundreds of millions of keys. Cursors are unchanged in a cluster that has never moved a key.
//
// Thread-safety: a plain value.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "engine/generic/cursor.h"

namespace chainring::engine {

class ScanPass {
 public:
  explicit ScanPass(uint64_t era) : era_(era) {}

  // Takes a client's cursor, and returns the one at which the walk goes on.
  [[nodiscard]] uint64_t resume(uint64_t cursor);
  // The walk has reached `cursor` among the slots, or kLockCursorsBegin. Returns that, or 0 for another pass.
  [[nodiscard]] uint64_t advance(uint64_t cursor, uint64_t era);
  // The same for a walk without a cursor, which has covered all slots.
  [[nodiscard]] bool repeats(uint64_t era) { return advance(kLockCursorsBegin, era) == 0; }
  // The cursor for the client, which is never 0 after a move. REQUIRES: the walk has not ended.
  [[nodiscard]] uint64_t for_client(uint64_t cursor) const;

 private:
  uint64_t era_;
  bool is_second_ = false;
};

inline constexpr int64_t kScanCountDefault = 10;
// About how many keys a SCAN with these words looks at. It ignores invalid options, which the command refuses.
[[nodiscard]] uint64_t scan_count(std::span<const std::string_view> args);

}  // namespace chainring::engine
