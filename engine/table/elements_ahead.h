// Loads what a command on many elements of one large value is going to look up, sixteen of them at a time, so that the
// waits for memory overlap.
//
// Thread-safety: none. The table outlives it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/table/hash_table.h"
#include "engine/table/key_place.h"

namespace chainring::engine {

template <class Item>
class ElementsAhead {
 public:
  // nullptr: there is no table, and nothing is loaded. The same for a table that is mostly in the processor's cache.
  ElementsAhead(const HashTable<Item>* table, uint64_t hash_seed)
      : table_(table != nullptr && table->size() >= kLargeFrom ? table : nullptr), hash_seed_(hash_seed) {}

  // Call it before each look-up. next_key(key) reads the keys in the order in which they will be looked up, from the
  // first on, and returns false behind the last.
  template <class NextKey>
  void before_one(NextKey&& next_key) {
    if (table_ == nullptr || looked_up_++ % kLookedAheadMax != 0) return;
    std::array<uint64_t, kLookedAheadMax> hashes{};
    size_t count = 0;
    for (std::string_view key; count < hashes.size() && next_key(key);) hashes[count++] = hash_key(key, hash_seed_);
    if (count < 2 || table_->size() == 0) return;  // one gains nothing
    for (size_t i = 0; i < count; ++i) table_->load_segment(hashes[i]);
    for (size_t i = 0; i < count; ++i) table_->load_bucket(hashes[i]);
    for (size_t i = 0; i < count; ++i) table_->load_item(hashes[i]);
  }

 private:
  static constexpr uint64_t kLargeFrom = 4096;

  const HashTable<Item>* table_;
  uint64_t hash_seed_;
  size_t looked_up_ = 0;
};

}  // namespace chainring::engine
