// A large sorted set: its members in a hash table, and in order in a tree. Redis calls this encoding "skiplist".
//
// Thread-safety: none. Ownership: of its items.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "engine/removed_elements.h"
#include "engine/table/hash_table.h"
#include "engine/zset/score_tree.h"
#include "engine/zset/zset_item.h"

namespace chainring::engine {

class LargeZset {
 public:
  explicit LargeZset(uint64_t hash_seed) : seed_(hash_seed), table_(hash_seed) {}

  [[nodiscard]] uint64_t size() const { return tree_.size(); }
  [[nodiscard]] uint64_t memory_bytes() const;
  [[nodiscard]] const ScoreTree& in_order() const { return tree_; }
  [[nodiscard]] const HashTable<ZsetItem>& table() const { return table_; }
  [[nodiscard]] const ZsetItem* find(std::string_view member) const {
    return table_.find(hash_key(member, seed_), member);
  }

  // Gives the member this score, whether it is there or not. Returns its score before; NaN when it was not there.
  double set(std::string_view member, double score);
  // The same answer. `more_follow`: the caller removes another member next, and loads that ahead by itself.
  double remove(std::string_view member, bool more_follow = false);
  // Removes `count` members from `rank` on. They are freed with the result. REQUIRES: there are as many.
  [[nodiscard]] std::unique_ptr<RemovedElements> take_range(uint64_t rank, uint64_t count);

  // Frees about `items_max` members, and returns their number, until is_freed(). The set may only be freed further or
  // destroyed then.
  size_t free_some(size_t items_max);
  [[nodiscard]] bool is_freed() const { return table_.size() == 0; }

 private:
  struct Taken;

  // These change the table, and not the tree.
  void link(uint64_t hash, ZsetItem* item);
  void unlink(uint64_t hash, ZsetItem* item);
  // Calls change(hash, item) for each item, after it has loaded the buckets of several at once.
  template <class Change>
  void change_table(std::span<ZsetItem* const> items, const Change& change);
  void load_end(bool first);

  uint64_t seed_;
  HashTable<ZsetItem> table_;
  ScoreTree tree_;
  uint64_t item_bytes_ = 0;
};

}  // namespace chainring::engine
