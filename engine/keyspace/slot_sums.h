// The numbers of keys in each database of one set of slots. They follow single keys as these change, so that INFO need
// not visit the slots [reports-shared]. A change of a whole database makes them unknown until they are counted again.
//
// Thread-safety: none; owned by a KeyStore.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "engine/ops.h"
#include "protocol/slot.h"

namespace chainring::engine {

// Sums over slots, for INFO and DBSIZE.
struct KeyCounts {
  uint64_t keys = 0;
  uint64_t expires = 0;
  uint64_t subexpiry = 0;  // hashes of which a field has a deadline
};

class SlotSums {
 public:
  using OfDatabases = std::array<KeyCounts, kDatabaseCount>;

  // Calls count(db) for each database, unless the sums of these slots are known. REQUIRES: they are below kSlotCount.
  [[nodiscard]] const OfDatabases& of(std::span<const protocol::SlotRange> slots, const auto& count) {
    if (std::exchange(are_known_, true) && std::ranges::equal(slots, slots_)) return sums_;
    slots_.assign(slots.begin(), slots.end());
    has_.fill(false);
    for (const auto& [first, last] : slots) std::fill(has_.begin() + first, has_.begin() + last + 1, true);
    for (uint8_t db = 0; db < kDatabaseCount; ++db) sums_[db] = count(db);
    return sums_;
  }
  void forget() { are_known_ = false; }

  // A decrease is a difference that has wrapped around. REQUIRES: db < kDatabaseCount.
  void add(Slot slot, uint8_t db, const KeyCounts& more) {
    if (!has_[slot]) return;
    sums_[db].keys += more.keys;
    sums_[db].expires += more.expires;
    sums_[db].subexpiry += more.subexpiry;
  }

 private:
  bool are_known_ = false;
  std::vector<protocol::SlotRange> slots_;
  OfDatabases sums_{};
  std::array<bool, kSlotCount> has_{};
};

}  // namespace chainring::engine
