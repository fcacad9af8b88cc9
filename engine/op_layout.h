// How the payload of a type's op is laid out, so that a long op can be cut (engine/change/pieces.h).
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/bytes.h"

namespace chainring::engine {

// The time that one element takes, in a value that is too large for the CPU's caches.
inline constexpr uint64_t kListElementNanos = 100;
inline constexpr uint64_t kHashedElementNanos = 400;
inline constexpr uint64_t kOrderedElementNanos = 1000;

template <class... Field>
void skip_fields(ByteReader& reader) {
  [&reader](Field... fields) { reader(fields...); }(Field{}...);
}

// A payload that can be cut between its elements: a prefix, perhaps a varint, and the elements.
struct OpLayout {
  enum class Number { none, index, count, first_gap };
  void (*skip_prefix)(ByteReader&) = nullptr;
  void (*skip_element)(ByteReader&) = nullptr;  // nullptr: the op is not cut
  uint64_t element_nanos = 0;
  Number number = Number::none;
  // The time that an op which is not cut takes beside its bytes. With nullptr it takes none.
  uint64_t (*nanos_of_whole)(std::string_view payload) = nullptr;
};

}  // namespace chainring::engine
