// A list's value: one listpack while it is small, a Quicklist when it has become long. Commands of other types that
// read or make lists (SORT, DUMP, scripts' results) use it too.
//
// Thread-safety: none. Ownership: a Value is owned by its holder, see engine/value.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/list/quicklist.h"
#include "engine/value.h"

namespace chainring::engine {

[[nodiscard]] uint64_t list_size(const Value& list);

// Walks over a list's elements, towards its end or towards its front. Lifetime: until the list changes.
class ListReader {
 public:
  enum class Direction : uint8_t { to_end, to_front };
  // Begins at the element with this index. At the end at once when there is none.
  ListReader(const Value& list, uint64_t index, Direction direction = Direction::to_end);

  [[nodiscard]] bool at_end() const { return at_ == Listpack::kEnd; }
  // REQUIRES: !at_end().
  [[nodiscard]] Listpack::Element get() const { return pack_.get(at_); }
  void next() {
    at_ = direction_ == Direction::to_end ? pack_.next(at_) : pack_.previous(at_);
    if (at_ == Listpack::kEnd && list_ != nullptr) enter_block();
  }

 private:
  void enter_block();

  const Quicklist* list_ = nullptr;  // nullptr: there is only `pack_`
  Quicklist::Location block_;
  Listpack pack_;
  Listpack::Position at_ = Listpack::kEnd;
  Direction direction_;
};

// A text to compare elements with.
class ListMatch {
 public:
  explicit ListMatch(std::string_view text);
  [[nodiscard]] bool is(const Listpack::Element& element) const {
    return element.is_integer ? integer_ == element.integer : !integer_ && element.text == text_;
  }

 private:
  std::string_view text_;
  std::optional<int64_t> integer_;
};

}  // namespace chainring::engine
