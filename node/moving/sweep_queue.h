// Sorts the keys that a walk has found by their new slots.
//
// **[sweeps-by-slot]** Each slot of a transaction costs two records at every member, which is as much as a dozen small
// keys. But neighbours in a hash table go to different slots. So a walk first collects and sorts its keys. The small
// keys of a sweep then leave a slot in one step, and arrive in one step.
//
// Pure. Thread-safety: none; one owner. Memory: up to kBytesPerKey for each key, however long its name is.
#pragma once

#include <map>
#include <vector>

#include "node/moving/key_mover.h"

namespace chainring::node {

class SweepQueue {
 public:
  static constexpr size_t kBytesPerKey = 32;
  static constexpr size_t kKeysMax = size_t{64} * kSlotCount;  // more would hardly make sweeps cheaper

  void add(const engine::KeyPlace& key, Slot new_slot) {
    by_new_slot_[new_slot].push_back(key);
    ++size_;
  }
  [[nodiscard]] size_t size() const { return size_; }
  // Takes the keys of the next sweep. It leaves out those that are gone, so the sweep may be empty.
  [[nodiscard]] Sweep take(Store& store);

 private:
  std::map<Slot, std::vector<engine::KeyPlace>> by_new_slot_;  // no vector is empty
  size_t size_ = 0;
};

}  // namespace chainring::node
