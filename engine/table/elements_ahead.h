// Loads the elements of one large value that a command or a pipeline is going to look up, sixteen at a time, so that
// the waits for memory overlap.
//
// Thread-safety: none. The table outlives it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/check.h"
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
    std::string_view first;
    std::string_view second;
    if (!next_key(first) || !next_key(second)) return;  // one gains nothing
    std::array<std::string_view, kLookedAheadMax> keys{first, second};
    size_t count = 2;
    while (count < keys.size() && next_key(keys[count])) ++count;
    load({keys.data(), count});
  }

  // Loads these keys now. REQUIRES: kLookedAheadMax at most.
  void load(std::span<const std::string_view> keys) const {
    ASSERT(keys.size() <= kLookedAheadMax, "the caller looks ahead in steps");
    if (table_ == nullptr || table_->size() == 0) return;
    std::array<uint64_t, kLookedAheadMax> hashes{};
    for (size_t i = 0; i < keys.size(); ++i) {
      hashes[i] = hash_key(keys[i], hash_seed_);
      table_->load_segment(hashes[i]);
    }
    for (size_t i = 0; i < keys.size(); ++i) table_->load_bucket(hashes[i]);
    for (size_t i = 0; i < keys.size(); ++i) table_->load_item(hashes[i]);
  }

 private:
  static constexpr uint64_t kLargeFrom = 4096;

  const HashTable<Item>* table_;
  uint64_t hash_seed_;
  size_t looked_up_ = 0;
};

}  // namespace chainring::engine
