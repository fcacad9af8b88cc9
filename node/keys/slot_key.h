// A key as the members of its slot's chain compare it: by the slot and a hash.
//
// Two keys may have the same hash. Each use of SlotKey must then do more than is needed, never less: a reply waits for
// the record of another key, or a watched key counts as changed. That holds within a slot alone, where sequence numbers
// have one order, so the slot is part of the comparison. The hash has the cluster's seed (engine::hash_key), so that
// clients cannot choose keys that collide.
//
// Thread-safety: a plain value.
#pragma once

#include <cstddef>

#include "base/ids.h"

namespace chainring::node {

struct SlotKey {
  Slot slot = 0;
  uint64_t hash = 0;
  friend bool operator==(const SlotKey&, const SlotKey&) = default;
};

struct SlotKeyHash {
  [[nodiscard]] size_t operator()(const SlotKey& key) const {
    return key.hash ^ (key.slot * size_t{0x9e3779b97f4a7c15});
  }
};

// One number for a key of one database.
[[nodiscard]] constexpr uint64_t hash_in_db(uint8_t db, uint64_t key_hash) {
  return key_hash + db * uint64_t{0x9e3779b97f4a7c15};
}

}  // namespace chainring::node
