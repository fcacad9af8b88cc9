// The ops of lists. Indexes count from the front of the list as it is when the op runs, so a member that has only the
// first elements of a list can tell what it needs of an op [idempotent-ops].
//
// Thread-safety: value types.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "engine/ops.h"

namespace chainring::engine {

// Elements come to stand before the one at the index. Payload: index varint, then ListTexts.
inline constexpr OpCode kListInsert = element_op(ValueType::list, 0);
// Elements go. Payload: ListRanges.
inline constexpr OpCode kListRemove = element_op(ValueType::list, 1);
// The element at the index becomes another one. Payload: index varint, then the text.
inline constexpr OpCode kListAssign = element_op(ValueType::list, 2);

// Elements one behind the other, each as a varint length and its text.
class ListTexts {
 public:
  explicit ListTexts(std::string_view bytes) : reader_(bytes) {}
  // Returns false at the end, and when the bytes are malformed.
  bool next(std::string_view& text) {
    if (reader_.rest().empty()) return false;
    reader_(text);
    return !reader_.failed();
  }
  [[nodiscard]] bool failed() const { return reader_.failed(); }

 private:
  ByteReader reader_;
};

// Ranges of elements from the front to the end, each as the number of elements between it and the one before, and its
// count, both varints.
class ListRanges {
 public:
  struct Range {
    uint64_t gap = 0;
    uint64_t index = 0;  // when the ranges before have been removed
    uint64_t count = 0;
  };
  explicit ListRanges(std::string_view bytes) : reader_(bytes) {}
  bool next(Range& range) {
    if (reader_.rest().empty()) return false;
    range.gap = reader_.varint();
    range.index += range.gap;
    range.count = reader_.varint();
    return !reader_.failed();
  }
  [[nodiscard]] bool failed() const { return reader_.failed(); }
  static void add(std::string& bytes, uint64_t gap, uint64_t count) {
    ByteWriter writer(bytes);
    writer.varint(gap);
    writer.varint(count);
  }

 private:
  ByteReader reader_;
};

}  // namespace chainring::engine
