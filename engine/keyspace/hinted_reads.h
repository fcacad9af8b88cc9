// Marks the keys of a store that other members have read, or may have read [read-hints].
//
// Thread-safety: that of the store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "base/ids.h"

namespace chainring::engine {

class KeyStore;  // engine/keyspace/key_store.h

// `hints` is an array of protocol::ReadHint. Malformed hints and keys that are gone are ignored.
void apply_read_hints(KeyStore& store, std::string_view hints, const std::function<bool(Slot)>& is_headed);

// A position in the keys of one slot.
struct MarkingCursor {
  uint8_t db = 0;
  uint64_t position = 0;
};

// Marks the slot's keys as used, from the cursor on [unheard-is-used]. It takes their number from `keys_left`, and
// stops when that is used up. Returns whether it has come to the end.
[[nodiscard]] bool mark_as_used(KeyStore& store, Slot slot, MarkingCursor& cursor, size_t& keys_left);

}  // namespace chainring::engine
