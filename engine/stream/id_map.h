// An ordered map from the ids of a stream: of its blocks, and of what is pending.
//
// Items lie in pages, sorted, without anything between them. Most of them come at the end and go at the front. So a
// page is rarely cut in two, and millions of items take little more than their own bytes.
//
// An Item is plain data with an ordered `id`, which is a StreamId or contains one. Functions that change the map add
// what its memory grows to `bytes`, or take it away.
//
// Thread-safety: none. Ownership: of the items, not of what they point to.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

#include "engine/allocated_bytes.h"
#include "engine/stream/stream_id.h"

namespace chainring::engine {

template <class Item>
class IdMap {
 public:
  using Id = decltype(Item::id);
  // Of an item; good until the map changes.
  struct Position {
    size_t page = 0;
    size_t at = 0;
    bool operator==(const Position&) const = default;
  };

  [[nodiscard]] uint64_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

  [[nodiscard]] Position first() const { return {}; }
  [[nodiscard]] Position end() const { return {pages_.size(), 0}; }  // behind the last item
  // The first item with this id or a greater one.
  [[nodiscard]] Position at_least(const Id& id) const {
    const auto page = std::partition_point(pages_.begin(), pages_.end(),
                                           [&](const Page& candidate) { return candidate.back().id < id; });
    if (page == pages_.end()) return end();
    const auto item =
        std::partition_point(page->begin(), page->end(), [&](const Item& candidate) { return candidate.id < id; });
    return {static_cast<size_t>(page - pages_.begin()), static_cast<size_t>(item - page->begin())};
  }
  // REQUIRES of these: the position is not end().
  [[nodiscard]] const Item& operator[](Position position) const { return pages_[position.page][position.at]; }
  [[nodiscard]] Item& operator[](Position position) { return pages_[position.page][position.at]; }
  [[nodiscard]] Position next(Position position) const {
    if (position.at + 1 < pages_[position.page].size()) return {position.page, position.at + 1};
    return {position.page + 1, 0};
  }
  // REQUIRES: the position is not first().
  [[nodiscard]] Position previous(Position position) const {
    if (position.at > 0) return {position.page, position.at - 1};
    return {position.page - 1, pages_[position.page - 1].size() - 1};
  }

  [[nodiscard]] const Item* find(const Id& id) const {
    const Position position = at_least(id);
    return position == end() || (*this)[position].id != id ? nullptr : &(*this)[position];
  }
  [[nodiscard]] Item* find(const Id& id) { return const_cast<Item*>(std::as_const(*this).find(id)); }
  // REQUIRES: !empty().
  [[nodiscard]] const Item& back() const { return pages_.back().back(); }
  [[nodiscard]] Item& back() { return pages_.back().back(); }

  // REQUIRES: the id is not there.
  void insert(const Item& item, uint64_t& bytes) {
    bytes -= directory_bytes();
    Position position = empty() || back().id < item.id ? end() : at_least(item.id);
    if (position == end()) {
      if (empty() || pages_.back().size() == kPageItems) pages_.emplace_back();
      position = {pages_.size() - 1, pages_.back().size()};
    } else if (pages_[position.page].size() == kPageItems) {
      position = split(position, bytes);
    }
    bytes += directory_bytes();
    Page& page = pages_[position.page];
    bytes -= page_bytes(page);
    page.insert(page.begin() + static_cast<ptrdiff_t>(position.at), item);
    bytes += page_bytes(page);
    ++size_;
  }

  // Returns where the next item is.
  Position erase(Position position, uint64_t& bytes) {
    Page& page = pages_[position.page];
    bytes -= page_bytes(page);
    page.erase(page.begin() + static_cast<ptrdiff_t>(position.at));
    --size_;
    if (page.empty()) {
      remove_page(position.page, bytes);
      return {position.page, 0};
    }
    shrink(page);
    bytes += page_bytes(page);
    if (position.page + 1 < pages_.size() && page.size() + pages_[position.page + 1].size() <= kPageItems / 2) {
      join_with_next(position.page, bytes);
    }
    return position.at < pages_[position.page].size() ? position : Position{position.page + 1, 0};
  }

  // Drops up to a page of items, and returns their number.
  size_t drop_some(uint64_t& bytes) {
    if (empty()) return 0;
    const size_t dropped = pages_.back().size();
    bytes -= page_bytes(pages_.back());
    size_ -= dropped;
    remove_page(pages_.size() - 1, bytes);
    return dropped;
  }

  [[nodiscard]] uint64_t memory_bytes() const {
    uint64_t bytes = directory_bytes();
    for (const Page& page : pages_) bytes += page_bytes(page);
    return bytes;
  }

 private:
  using Page = std::vector<Item>;
  static constexpr size_t kPageItems = 128;

  [[nodiscard]] static uint64_t memory_of(size_t bytes) { return bytes == 0 ? 0 : allocated_bytes(bytes); }
  [[nodiscard]] static uint64_t page_bytes(const Page& page) { return memory_of(page.capacity() * sizeof(Item)); }
  [[nodiscard]] uint64_t directory_bytes() const { return memory_of(pages_.capacity() * sizeof(Page)); }

  template <class Vector>
  static void shrink(Vector& vector) {
    if (vector.capacity() < 8 || vector.size() > vector.capacity() / 4) return;
    Vector smaller;
    smaller.reserve(vector.size() * 2);
    std::move(vector.begin(), vector.end(), std::back_inserter(smaller));
    vector = std::move(smaller);
  }

  // Cuts a full page in two, and returns where the item's place is now.
  Position split(Position position, uint64_t& bytes) {
    constexpr size_t kHalf = kPageItems / 2;
    Page& page = pages_[position.page];
    Page upper;
    upper.reserve(kPageItems);
    upper.assign(page.begin() + kHalf, page.end());
    page.resize(kHalf);
    bytes += page_bytes(upper);
    pages_.insert(pages_.begin() + static_cast<ptrdiff_t>(position.page) + 1, std::move(upper));
    return position.at <= kHalf ? position : Position{position.page + 1, position.at - kHalf};
  }

  // The page's own memory is the caller's to count.
  void remove_page(size_t page, uint64_t& bytes) {
    bytes -= directory_bytes();
    pages_.erase(pages_.begin() + static_cast<ptrdiff_t>(page));
    shrink(pages_);
    if (pages_.empty()) pages_ = std::vector<Page>();  // {} would keep its memory
    bytes += directory_bytes();
  }

  void join_with_next(size_t page, uint64_t& bytes) {
    Page& next = pages_[page + 1];
    bytes -= page_bytes(pages_[page]) + page_bytes(next);
    pages_[page].insert(pages_[page].end(), next.begin(), next.end());
    bytes += page_bytes(pages_[page]);
    remove_page(page + 1, bytes);
  }

  std::vector<Page> pages_;  // none of them is empty
  uint64_t size_ = 0;
};

}  // namespace chainring::engine
