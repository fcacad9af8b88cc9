// The keys that expiry, eviction, compression and defragmentation leave alone. These are the keys that an ordinary
// write would have to wait for [upkeep-by-key].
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
