// The members of a large sorted set in order: by score, and with equal scores by their bytes.
//
// It is a B+ tree. A leaf holds scores with pointers to the items, so that a search compares scores without touching
// items. An inner node knows of each child its first entry and how many entries are below it, so that a rank is found
// in the time of a search, and a rank tells its entry. Leaves are linked in both directions.
//
// Thread-safety: none. Ownership: the items belong to someone else; the tree has pointers to them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "engine/zset/zset_item.h"

namespace chainring::engine {

class ScoreTree {
 public:
  struct Entry {
    double score;
    ZsetItem* item;
  };
  struct Leaf;

  // An entry's place, for walking in either direction. Lifetime: until the tree changes.
  class Place {
   public:
    Place(const Leaf* leaf, uint32_t index) : leaf_(leaf), index_(index) {}
    [[nodiscard]] const Entry& entry() const;  // REQUIRES: not beyond the last or before the first
    void next();
    void previous();

   private:
    const Leaf* leaf_;
    uint32_t index_;
  };

  ScoreTree() = default;
  ~ScoreTree();
  ScoreTree(const ScoreTree&) = delete;
  ScoreTree& operator=(const ScoreTree&) = delete;

  [[nodiscard]] uint64_t size() const { return size_; }
  [[nodiscard]] uint64_t memory_bytes() const { return node_bytes_; }

  void insert(ZsetItem* item) { insert_run({&item, 1}); }  // REQUIRES: no item with this member is in the tree
  // The same for items that are in order. REQUIRES: no entry of the tree belongs between them.
  void insert_run(std::span<ZsetItem* const> items);
  void erase(const ZsetItem* item);            // REQUIRES: it is in the tree, with the score that it came with
  void rescore(ZsetItem* item, double score);  // sets the item's score too; the same requirement
  // Takes `count` entries from `rank` on out of the tree. REQUIRES: there are as many.
  void take(uint64_t rank, uint64_t count, std::vector<ZsetItem*>& out);

  // How many entries stand before the first one for which `before` is false. REQUIRES: `before` is true for a number of
  // first entries, and false for all others.
  template <class Before>
  [[nodiscard]] uint64_t count_while(Before&& before) const;
  [[nodiscard]] uint64_t rank(const ZsetItem* item) const;
  [[nodiscard]] Place at(uint64_t rank) const;  // REQUIRES: rank < size()

  // Frees about `nodes_max` nodes. Returns whether there are more. The tree may only be freed further or destroyed
  // then.
  bool free_some(size_t nodes_max);

 private:
  struct Node {
    uint32_t count = 0;
  };
  struct Inner;
  struct Step {
    Inner* node;
    uint32_t child;
  };
  // Inner nodes from the root to a leaf. Every node has at least one child, and a tree of this height with a third of
  // its places in use has more entries than memory has bytes.
  static constexpr int kHeightMax = 16;
  struct Path {
    Step steps[kHeightMax];
  };

  template <class Before>
  [[nodiscard]] static uint32_t count_in(const Entry* entries, uint32_t count, Before&& before);
  // The leaf with the last entry for which `before` is true, or the first leaf.
  template <class Before>
  [[nodiscard]] Leaf* descend(Path& path, Before&& before) const;
  [[nodiscard]] Leaf* descend_to(Path& path, uint64_t& rank) const;  // leaves the rank within the leaf
  [[nodiscard]] static uint32_t find_in(const Leaf* leaf, const Entry& entry);
  template <class T>
  [[nodiscard]] T* make_node();
  template <class T>
  void free_node(T* node);

  [[nodiscard]] Leaf* find_place(Path& path, const Entry& entry, uint32_t& at);  // for a new entry
  void insert_at(Path& path, Leaf* leaf, uint32_t at, const Entry& entry);
  void erase_at(Path& path, Leaf* leaf, uint32_t at, uint32_t count);
  void set_first(const Path& path, int level, const Entry& entry);
  void add_child(Path& path, int level, Node* fresh, const Entry& first, uint64_t total);
  void remove_child(Path& path, int level, uint32_t child);
  void join_neighbours(Path& path, int level);
  void lower_root();

  Node* root_ = nullptr;
  int height_ = 0;  // levels of inner nodes
  uint64_t size_ = 0;
  uint64_t node_bytes_ = 0;
  std::vector<std::pair<Node*, int>> freeing_;  // nodes with their heights, whose parents have been freed
};

struct ScoreTree::Leaf : Node {
  static constexpr uint32_t kEntries = 62;
  Leaf* previous = nullptr;
  Leaf* next = nullptr;
  Entry entries[kEntries];
};
static_assert(sizeof(ScoreTree::Leaf) <= 1024, "a leaf fits a size class of the allocator");

struct ScoreTree::Inner : Node {
  static constexpr uint32_t kChildren = 63;
  Entry firsts[kChildren];     // of each child the first entry below it
  uint64_t totals[kChildren];  // the entries below it
  Node* children[kChildren];
};

template <class Before>
uint32_t ScoreTree::count_in(const Entry* entries, uint32_t count, Before&& before) {
  uint32_t first = 0;
  while (count > 0) {
    const uint32_t half = count / 2;
    const bool is_behind = before(entries[first + half]);
    first = is_behind ? first + half + 1 : first;
    count = is_behind ? count - half - 1 : half;
  }
  return first;
}

template <class Before>
uint64_t ScoreTree::count_while(Before&& before) const {
  if (size_ == 0) return 0;
  Path path;
  const Leaf* leaf = descend(path, before);
  uint64_t count = count_in(leaf->entries, leaf->count, before);
  for (int level = 0; level < height_; ++level) {
    const auto& [node, child] = path.steps[level];
    for (uint32_t i = 0; i < child; ++i) count += node->totals[i];
  }
  return count;
}

template <class Before>
ScoreTree::Leaf* ScoreTree::descend(Path& path, Before&& before) const {
  Node* node = root_;
  for (int level = 0; level < height_; ++level) {
    auto* inner = static_cast<Inner*>(node);
    const uint32_t child = count_in(inner->firsts + 1, inner->count - 1, before);
    path.steps[level] = {inner, child};
    node = inner->children[child];
  }
  return static_cast<Leaf*>(node);
}

inline const ScoreTree::Entry& ScoreTree::Place::entry() const { return leaf_->entries[index_]; }

inline void ScoreTree::Place::next() {
  if (++index_ < leaf_->count) return;
  leaf_ = leaf_->next;
  index_ = 0;
}

inline void ScoreTree::Place::previous() {
  if (index_ == 0) {
    leaf_ = leaf_->previous;
    index_ = leaf_ == nullptr ? 0 : leaf_->count;
  }
  --index_;
}

}  // namespace chainring::engine
