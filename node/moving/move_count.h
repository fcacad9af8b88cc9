// Counts what a move of keys would carry out of the slots that this node heads [move-fits].
//
// Pure. Thread-safety: none; one owner. Memory: 16 bytes for each slot.
#pragma once

#include <bitset>
#include <vector>

#include "engine/database.h"
#include "ring/table.h"

namespace chainring::node {

class MoveCount {
 public:
  void add_key(Slot from, Slot to, const engine::KeyView& key);
  // All keys that would leave the slot have been added.
  void end_slot(Slot slot, const engine::Database& database);
  [[nodiscard]] bool has(Slot slot) const { return counted_[slot]; }

  // Without the fields about the member itself. REQUIRES: table.has_ranges().
  [[nodiscard]] protocol::MoveReport report(const ring::Table& table) const;

 private:
  struct Bytes {
    int64_t present = 0;
    int64_t gain = 0;
  };

  std::vector<Bytes> slots_ = std::vector<Bytes>(kSlotCount);
  std::bitset<kSlotCount> counted_;
  protocol::MoveReport sums_;
};

}  // namespace chainring::node
