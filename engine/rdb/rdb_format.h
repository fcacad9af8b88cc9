// The numbers and names of the RDB format. Thread-safety: constants.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace chainring::engine {

inline constexpr uint16_t kRdbVersion = 10;     // what we write: Redis 7.0
inline constexpr uint16_t kRdbVersionMax = 12;  // Redis 7.4; only in it a hash can say when its fields expire
// Of a string that holds others: a listpack, or an AUX field.
inline constexpr size_t kRdbPackedBytesMax = size_t{1025} << 20;

// Valkey has gone its own way since version 11: one number may mean different types in the two dialects.
enum class RdbDialect : uint8_t { redis, valkey };

struct RdbVersion {
  RdbDialect dialect = RdbDialect::redis;
  uint16_t number = kRdbVersion;
  bool operator==(const RdbVersion&) const = default;
};

// How a value is written, by Redis' numbers.
enum class RdbForm : uint8_t {
  string = 0,
  list = 1,
  set = 2,
  zset_text_scores = 3,
  hash = 4,
  zset = 5,
  module_first = 6,
  module = 7,
  hash_zipmap = 9,
  list_ziplist = 10,
  set_intset = 11,
  zset_ziplist = 12,
  hash_ziplist = 13,
  list_ziplists = 14,
  stream_first = 15,
  hash_listpack = 16,
  zset_listpack = 17,
  list_listpacks = 18,
  stream_with_counters = 19,
  set_listpack = 20,
  stream_with_active_times = 21,
  hash_expiring_first = 22,  // these two: release candidates of Redis 7.4
  hash_expiring_listpack_first = 23,
  hash_expiring = 24,
  hash_expiring_listpack = 25,
};

// What stands before the elements of a node of RdbForm::list_listpacks: it has one long element, or a listpack.
inline constexpr uint64_t kRdbPlainNode = 1, kRdbPackedNode = 2;

// What begins a record of a file, unless it is the form of a key's value.
enum class RdbOpcode : uint8_t {
  slot_sizes = 244,
  function = 245,
  function_first = 246,  // release candidates of Redis 7.0
  module_aux = 247,
  idle = 248,
  frequency = 249,
  aux = 250,
  database_sizes = 251,
  deadline = 252,
  deadline_seconds = 253,
  select = 254,
  end = 255,
};

// Our AUX fields. Their texts are as ByteWriter writes them.
inline constexpr std::string_view kAuxHead = "chainring-head";            // SlotFileHead
inline constexpr std::string_view kAuxSlot = "chainring-slot";            // slot u16, then its state
inline constexpr std::string_view kAuxNote = "chainring-note";            // name, deadline i64, then its text
inline constexpr std::string_view kAuxProtected = "chainring-protected";  // no text; the next key is protected
// Any number of these stand right behind the key that they are of.
inline constexpr std::string_view kAuxFieldDeadlines = "chainring-field-deadlines";  // (field, deadline i64) ...
inline constexpr std::string_view kAuxActiveTimes = "chainring-active-times";        // (group, consumer, time i64) ...

}  // namespace chainring::engine
