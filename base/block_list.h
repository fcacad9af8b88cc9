// A sequence that its owner keeps sorted, stored in blocks. A search takes logarithmic time. An insertion or removal
// moves the items of one block, and seldom the list of blocks. So unlike a hash table, it never moves all of its items.
//
// Thread-safety: none. Lifetime: every change invalidates all iterators. Memory: about twice that of the items at most.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace chainring {

template <class T>
class BlockList {
 public:
  using Blocks = std::vector<std::vector<T>>;  // none is empty

  class Iterator {
   public:
    const T& operator*() const { return (*blocks_)[block_][index_]; }
    Iterator& operator++() {
      if (++index_ == (*blocks_)[block_].size()) *this = {blocks_, block_ + 1, 0};
      return *this;
    }
    Iterator& operator--() {
      if (index_ == 0) index_ = (*blocks_)[--block_].size();
      --index_;
      return *this;
    }
    friend bool operator==(const Iterator&, const Iterator&) = default;

   private:
    friend class BlockList;
    Iterator(const Blocks* blocks, size_t block, size_t index) : blocks_(blocks), block_(block), index_(index) {}

    const Blocks* blocks_;
    size_t block_;
    size_t index_;
  };

  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] Iterator begin() const { return {&blocks_, 0, 0}; }
  [[nodiscard]] Iterator end() const { return {&blocks_, blocks_.size(), 0}; }

  // The first item for which `is_before` is false. REQUIRES: it is false for all later items too.
  [[nodiscard]] Iterator partition_point(const auto& is_before) const {
    const auto block = std::partition_point(blocks_.begin(), blocks_.end(),
                                            [&](const std::vector<T>& items) { return is_before(items.back()); });
    if (block == blocks_.end()) return end();
    const auto item = std::partition_point(block->begin(), block->end() - 1, is_before);
    return {&blocks_, static_cast<size_t>(block - blocks_.begin()), static_cast<size_t>(item - block->begin())};
  }
  // It takes one step for each block. REQUIRES: `from` is not behind `to`.
  [[nodiscard]] size_t distance(Iterator from, Iterator to) const {
    size_t items = to.index_;
    for (size_t block = from.block_; block < to.block_; ++block) items += blocks_[block].size();
    return items - from.index_;
  }

  void insert(Iterator before, T item) {
    if (blocks_.empty()) blocks_.emplace_back();
    if (before == end()) before = {&blocks_, blocks_.size() - 1, blocks_.back().size()};
    std::vector<T>& items = blocks_[before.block_];
    items.insert(nth(items, before.index_), std::move(item));
    ++size_;
    if (items.size() < kBlockItemsMax) return;
    std::vector<T> upper(nth(items, kBlockItemsMax / 2), items.end());
    items.resize(kBlockItemsMax / 2);
    items.shrink_to_fit();
    blocks_.insert(nth(blocks_, before.block_ + 1), std::move(upper));
  }
  void erase(Iterator at) {
    std::vector<T>& items = blocks_[at.block_];
    items.erase(nth(items, at.index_));
    --size_;
    if (!items.empty()) return fit(items);
    blocks_.erase(nth(blocks_, at.block_));
    fit(blocks_);
  }
  // Empties the list without visiting its items.
  [[nodiscard]] Blocks take_blocks() {
    size_ = 0;
    return std::exchange(blocks_, {});
  }

 private:
  static constexpr size_t kBlockItemsMax = 256;

  [[nodiscard]] static auto nth(auto& items, size_t index) { return items.begin() + static_cast<ptrdiff_t>(index); }
  static void fit(auto& items) {
    if (3 * items.size() < items.capacity()) items.shrink_to_fit();
  }

  Blocks blocks_;
  size_t size_ = 0;
};

}  // namespace chainring
