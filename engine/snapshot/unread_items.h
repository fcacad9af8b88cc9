// Visits each item that a hash table had at one moment exactly once, and before the item changes [old-state-first].
//
// It walks in hash order. The range of hashes is also divided into *cells*, several for each item. The first change in
// a cell that the walk has not passed visits the cell's items and marks the cell. The walk skips marked cells.
//
// Thread-safety: none. Memory: at most a byte for each item. REQUIRES: all calls get the same table, which may move.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <utility>
#include <vector>

#include "engine/snapshot/frozen_value.h"
#include "engine/table/hash_table_impl.h"

namespace chainring::engine {

class UnreadItems {
 public:
  explicit UnreadItems(uint64_t items)
      : position_(items == 0 ? kEndPosition : 0),
        cell_shift_(kPositionBits - static_cast<int>(std::bit_width(std::max(kCellsPerItem * items, kCellsMin - 1)))) {}

  [[nodiscard]] bool empty() const { return position_ == kEndPosition; }
  [[nodiscard]] uint64_t position() const { return position_; }  // all items before it have been visited
  [[nodiscard]] uint64_t held_bytes() const { return mark_bytes_; }

  // Call it before the item with this hash is added, changed or removed.
  template <class Item, class Visit>
  void visit_cell(const HashTable<Item>& table, uint64_t hash, const Visit& visit) {
    is_exact_ = false;
    if (!is_unread(position_of(hash))) return;
    const uint64_t cell = position_of(hash) >> cell_shift_;
    const uint64_t first = std::max(position_, cell << cell_shift_);
    const uint64_t end = (cell + 1) << cell_shift_;
    for (uint64_t at = first; at < end;) {
      at = table.visit_bucket(at, end, [&](const Item* item) {
        const uint64_t position = position_of(table.hash_of(item->key()));
        if (position >= first && position < end) visit(*item);
      });
    }
    mark(cell);
  }

  // Visits the next items, until that has taken about `work_max`. Returns the work. bytes_of(item) tells how many
  // bytes a visit copies.
  template <class Item, class BytesOf, class Visit>
  size_t visit_next(const HashTable<Item>& table, size_t work_max, const BytesOf& bytes_of, const Visit& visit) {
    std::vector<std::pair<uint64_t, const Item*>> batch;  // with their positions, where these are needed
    batch.reserve(2 * kBatchItems);
    size_t work = 0;
    while (!empty() && work < work_max) {
      uint64_t next = load_batch(table, batch);
      work += kItemWorkBytes * batch.size();
      size_t bytes = 0;
      for (const auto& [position, item] : batch) bytes += bytes_of(*item);
      const bool stops = work + bytes > work_max && bytes > work_max / 4;
      if (stops || !is_exact_) {
        for (auto& [position, item] : batch) position = position_of(table.hash_of(item->key()));
        std::erase_if(batch, [this](const auto& one) { return !is_unread(one.first); });
      }
      if (stops) {
        is_exact_ = false;
        std::ranges::stable_sort(batch, {}, [](const auto& one) { return one.first; });
      }
      for (size_t i = 0; i < batch.size(); ++i) {
        if (stops && i > 0 && work >= work_max && batch[i].first != batch[i - 1].first) {
          next = batch[i].first;
          break;
        }
        if (stops) work += bytes_of(*batch[i].second);
        visit(*batch[i].second);
      }
      if (!stops) work += bytes;
      position_ = next;
    }
    return work;
  }

 private:
  static constexpr uint64_t kCellsPerItem = 4;  // at least
  static constexpr uint64_t kCellsMin = 64;
  static constexpr uint64_t kPageCells = uint64_t{1} << 15;
  static constexpr size_t kBatchItems = 32;

  [[nodiscard]] static uint64_t position_of(uint64_t hash) { return hash >> (64 - kPositionBits); }

  // The waits for the memory of the items overlap. Returns the position behind them.
  template <class Item>
  uint64_t load_batch(const HashTable<Item>& table, std::vector<std::pair<uint64_t, const Item*>>& batch) const {
    batch.clear();
    uint64_t next = position_;
    while (next != kEndPosition && batch.size() < kBatchItems) {
      next = table.visit_bucket(next, kEndPosition, [&](const Item* item) {
        load_lines_ahead(item, 3);
        batch.emplace_back(0, item);
      });
    }
    if constexpr (std::is_same_v<Item, Entry>) {
      for (const auto& [position, entry] : batch) entry->load_value();
    }
    return next;
  }

  [[nodiscard]] bool is_unread(uint64_t position) const {
    if (position < position_) return false;
    if (marks_.empty()) return true;
    const uint64_t cell = position >> cell_shift_;
    const std::vector<bool>& page = marks_[cell / kPageCells];
    return page.empty() || !page[cell % kPageCells];
  }

  void mark(uint64_t cell) {
    const uint64_t cells = kEndPosition >> cell_shift_;
    marks_.resize((cells + kPageCells - 1) / kPageCells);
    std::vector<bool>& page = marks_[cell / kPageCells];
    if (page.empty()) {
      page.resize(std::min(cells, kPageCells));
      mark_bytes_ += sizeof(std::vector<bool>) + page.size() / 8;
    }
    page[cell % kPageCells] = true;
  }

  uint64_t position_;
  int cell_shift_;
  bool is_exact_ = true;                  // a scan from position_ finds only unread items
  std::vector<std::vector<bool>> marks_;  // in pages, which are made on first use
  uint64_t mark_bytes_ = 0;
};

}  // namespace chainring::engine
