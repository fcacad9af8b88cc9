// All items of a hash table that does not change meanwhile, one after the other.
//
// Thread-safety: none. Ownership: of nothing; the table outlives it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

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
      position_ = table.scan(position_, found_);
    }
    return found_[index_++];
  }

 private:
  uint64_t position_ = 0;
  std::vector<Item*> found_;
  size_t index_ = 0;
};

}  // namespace chainring::engine
