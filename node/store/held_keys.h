// The keys that an ordinary write would have to wait for.
//
// **[upkeep-by-key]** Expiry, eviction, compression and defragmentation leave these keys alone, and go on in the rest
// of the slot. Keys expire in order, so a locked key that is due delays the removal of later ones. All four wait for a
// suspended command. Expiry also runs between two such commands.
//
// Thread-safety: that of the locks. Lifetime: the result is valid until the locks change.
#pragma once

#include "engine/table/key_place.h"
#include "node/keys/transaction_locks.h"

namespace chainring::node {

[[nodiscard]] inline bool is_key_held(const TransactionLocks& locks, Slot slot, uint64_t hash) {
  return locks.any(slot) && !locks.is_free(slot, {&hash, 1}, TransactionLocks::Use::write);
}

[[nodiscard]] inline engine::HeldKeys keys_held_by(const TransactionLocks& locks) {
  if (locks.empty()) return {};
  return [&locks](Slot slot, uint64_t hash) { return is_key_held(locks, slot, hash); };
}

}  // namespace chainring::node
