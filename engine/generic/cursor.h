// SCAN cursors: a slot and a position within it, as a number that means the same on every member [slot-coverage].
//
//   bits 52..38 slot, 0 to 16383; 16384 stands for the end of the last slot
//   bits 37..0  position: the leading 38 bits of the hash at which to go on (engine/table/hash_table.h)
//
// So every cursor is below 2^53, and a client whose numbers are doubles keeps it exactly. The lock keyspace has the
// cursors from kLockCursorsBegin on: the number of the next lock is added to that.
//
// 0 is the start and, for clients, also the end. When the engine has scanned all slots that it was given, its cursor is
// the start of the slot after the last of them, that is, slot 16384 after slot 16383. A router goes on from there with
// the next head, and at last with the lock keyspace. The last one to be scanned answers 0. For a client that is
// connected to a node directly this is the engine (ExecContext::scan_ends).
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "engine/table/hash_table.h"
#include "protocol/reply.h"

namespace chainring::engine {

inline constexpr Slot kCursorSlotBeyond = kSlotCount;

struct Cursor {
  Slot slot = 0;
  uint64_t position = 0;

  [[nodiscard]] uint64_t pack() const { return uint64_t{slot} << kPositionBits | position; }
  // A slot beyond the last becomes kCursorSlotBeyond, since a client may send any number.
  [[nodiscard]] static Cursor unpack(uint64_t packed) {
    const uint64_t slot = packed >> kPositionBits;
    if (slot >= kCursorSlotBeyond) return {kCursorSlotBeyond, 0};
    return {static_cast<Slot>(slot), packed & (kEndPosition - 1)};
  }
};

inline constexpr uint64_t kLockCursorsBegin = uint64_t{kCursorSlotBeyond} << kPositionBits;
static_assert(2 * kLockCursorsBegin == protocol::kExactNumberEnd, "there are as many cursors for locks as for slots");

}  // namespace chainring::engine
