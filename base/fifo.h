// A queue in one vector, with random access. push_back() and pop_front() are amortised O(1).
//
// There are queues for each of 16384 slots, so what an idle one takes counts. A new queue allocates nothing; an empty
// std::deque takes half a kilobyte. A queue that has become empty keeps at most kKeptBytesMax, and another one at most
// some four times what its items take.
//
// Thread-safety: none. References are valid until the next change.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "base/check.h"

namespace chainring {

template <class T>
class Fifo {
 public:
  static constexpr size_t kKeptBytesMax = 512;
  static constexpr size_t kKeptItemsMax = kKeptBytesMax / sizeof(T);

  [[nodiscard]] bool empty() const { return front_ == items_.size(); }
  [[nodiscard]] size_t size() const { return items_.size() - front_; }
  [[nodiscard]] size_t capacity() const { return items_.capacity(); }  // in items, popped ones included

  void push_back(T item) { items_.push_back(std::move(item)); }
  void reserve(size_t count) { items_.reserve(front_ + count); }

  // REQUIRES: !empty().
  [[nodiscard]] T& front() {
    ASSERT(!empty(), "front() of an empty queue");
    return items_[front_];
  }
  [[nodiscard]] T& back() {
    ASSERT(!empty(), "back() of an empty queue");
    return items_.back();
  }
  void pop_front() {
    ASSERT(!empty(), "pop_front() of an empty queue");
    // Frees the memory that the item owned. Assigning an empty string would keep the buffer of the old one.
    [[maybe_unused]] const T popped = std::move(items_[front_++]);
    if (empty() && items_.capacity() <= kKeptItemsMax) {
      items_.clear();
      front_ = 0;
    } else if (empty() || (front_ >= 32 && front_ * 2 >= items_.size())) {
      drop_popped();
    }
  }
  // REQUIRES: index < size() for [], index <= size() for insert().
  [[nodiscard]] T& operator[](size_t index) { return items_[front_ + index]; }
  [[nodiscard]] const T& operator[](size_t index) const { return items_[front_ + index]; }
  void insert(size_t index, T item) {
    items_.insert(items_.begin() + static_cast<ptrdiff_t>(front_ + index), std::move(item));
  }
  void clear() {
    items_.clear();
    items_.shrink_to_fit();
    front_ = 0;
  }

  [[nodiscard]] auto begin() { return items_.begin() + static_cast<ptrdiff_t>(front_); }
  [[nodiscard]] auto end() { return items_.end(); }
  [[nodiscard]] auto begin() const { return items_.begin() + static_cast<ptrdiff_t>(front_); }
  [[nodiscard]] auto end() const { return items_.end(); }

 private:
  [[gnu::noinline]] void drop_popped() {
    items_.erase(items_.begin(), begin());
    front_ = 0;
    if (items_.capacity() > kKeptItemsMax && items_.capacity() > 4 * items_.size()) items_.shrink_to_fit();
  }

  std::vector<T> items_;
  size_t front_ = 0;
};

}  // namespace chainring
