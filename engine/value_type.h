// The types of values, and the ways in which they are stored. Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string_view>
#include "protocol/command/value_type.h"

namespace chainring::engine {

using protocol::kValueTypeCount;
using protocol::kValueTypes;
using protocol::ValueType;
[[nodiscard]] std::string_view type_name(ValueType type);

// The names that OBJECT ENCODING gives are Redis'. They say which of several structures a type uses.
enum class Encoding : uint8_t {
  integer,    // a string whose text is exactly how Redis prints a number
  embedded,   // a string beside its key
  packed,     // the same, for a string that Redis calls raw
  raw,        // a string in an allocation of its own
  listpack,   // a small list, set, sorted set or hash
  quicklist,  // a long list
  intset,     // a small set of integers
  hashtable,  // a large set or hash
  skiplist,   // a large sorted set
  stream,
  listpackex,           // a small hash of which fields expire
  compressed,           // a string that Redis calls raw, compressed (engine/compression/compressor.h)
  compressed_listpack,  // a small hash or list (engine/compression/compressed_value.h)
  count_,
};
[[nodiscard]] std::string_view encoding_name(Encoding encoding);

}  // namespace chainring::engine
