// All items of a hash table that does not change meanwhile, one after the other.
//
// Thread-safety: none. Ownership: of nothing; the table outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/load_ahead.h"
#include "engine/table/hash_table.h"

namespace chainring::engine {

template <class Item>
class TableIterator {
 public:
  // nullptr after the last one. REQUIRES: each call names the same table.
  [[nodiscard]] const Item* next(const HashTable<Item>& table) {
    while (index_ == found_.size()) {
      if (position_ == kEndPosition) return nullptr;
      found_.clear();
      index_ = 0;
      while (position_ != kEndPosition && found_.size() < kLoadedAhead) position_ = table.scan(position_, found_);
      for (const Item* item : found_) load_ahead(item);
    }
    return found_[index_++];
  }

 private:
  // Items lie all over the memory. One bucket has too few of them for the waits to overlap.
  static constexpr size_t kLoadedAhead = 32;

  uint64_t position_ = 0;
  std::vector<Item*> found_;
  size_t index_ = 0;
};

}  // namespace chainring::engine
