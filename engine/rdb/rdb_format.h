// The numbers and names of the RDB format.
//
// **[reads-newer-rdb]** The import reads a newer RDB version like the newest known one of its dialect, and warns of it.
// It refuses an unknown type or opcode, and so does RESTORE. This relies on Redis and Valkey giving each new encoding a
// new number. A node refuses slot files of a newer version.
//
// Thread-safety: constants.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace chainring::engine {

inline constexpr uint16_t kRdbVersion = 10;                // what we write: Redis 7.0
inline constexpr uint16_t kRdbFieldDeadlinesVersion = 12;  // Redis 7.4, the first whose hash fields expire
inline constexpr uint16_t kRdbRedisVersionMax = 15;        // Redis 8.10
inline constexpr uint16_t kRdbValkeyVersion = 80;          // Valkey 9.0 and 9.1; older releases write Redis' version 11
inline constexpr uint16_t kRdbValkeyHeaderMax = 999;       // its header has three digits
inline constexpr std::string_view kRdbSupportedServers = "Redis up to 8.10 and Valkey up to 9.1";
// Of a string that holds others: a listpack, or an AUX field.
inline constexpr size_t kRdbPackedBytesMax = size_t{1025} << 20;

// Valkey has gone its own way since version 11: one number may mean different types in the two dialects.
enum class RdbDialect : uint8_t { redis, valkey };

struct RdbVersion {
  RdbDialect dialect = RdbDialect::redis;
  uint16_t number = kRdbVersion;
  bool operator==(const RdbVersion&) const = default;
  // Whether a file can have this version in its header.
  [[nodiscard]] constexpr bool is_valid() const {
    return dialect == RdbDialect::redis || (number >= kRdbValkeyVersion && number <= kRdbValkeyHeaderMax);
  }
  // The version by whose rules this one is read. A new version only adds types and opcodes [reads-newer-rdb].
  [[nodiscard]] constexpr uint16_t known_number() const {
    return std::min(number, dialect == RdbDialect::redis ? kRdbRedisVersionMax : kRdbValkeyVersion);
  }
  [[nodiscard]] constexpr bool is_newer() const { return number > known_number(); }
};

// How a value is written, by Redis' numbers. Valkey shares those up to 21.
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
  stream_with_producers = 26,  // Redis 8.6
  stream_with_released = 27,   // these two: Redis 8.8
  array = 28,
  hash_template_listpack = 29,  // these four: Redis 8.10 (engine/rdb/hash_templates.h)
  hash_template_listpack_ref = 30,
  hash_template_array = 31,
  hash_template_array_ref = 32,
};
// The last form of Valkey: a hash that has a deadline behind each value.
inline constexpr RdbForm kValkeyHashExpiring{22};

// What stands before the elements of a node of RdbForm::list_listpacks: it has one long element, or a listpack.
inline constexpr uint64_t kRdbPlainNode = 1, kRdbPackedNode = 2;

// What begins a record of a file, unless it is the form of a key's value.
enum class RdbOpcode : uint8_t {
  hash_template = 242,  // of Redis
  key_metadata = 243,   // of Redis; it stands before the form, also in a payload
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

// How a node of a cluster says that it is receiving slots from another node.
inline constexpr RdbOpcode kValkeySlotImport{243};
inline constexpr std::string_view kAuxRedisSlotTask = "cluster-asm-task";  // id:source:target:operation:state:slots

// Version 10 has no pending entries without a consumer. So we write those that XNACK has released as the entries of a
// stand-in. That is a consumer whose name begins like this, and who was seen at time 0. The time of delivery is the
// entry's rank, which must be the same on all members of a slot. Redis loads the stand-in like any consumer, and lets
// others claim its entries at once, because these times are in 1970. We release its entries again.
inline constexpr std::string_view kRdbStandInPrefix = "chainring-released";

// Our AUX fields. Their texts are as ByteWriter writes them.
inline constexpr std::string_view kAuxHead = "chainring-head";            // SlotFileHead
inline constexpr std::string_view kAuxSlot = "chainring-slot";            // slot u16, then its state
inline constexpr std::string_view kAuxNote = "chainring-note";            // name, deadline i64, then its text
inline constexpr std::string_view kAuxProtected = "chainring-protected";  // no text; the next key is protected
inline constexpr std::string_view kAuxTrace = "chainring-trace";          // ops that build the trace of a moved key
// Any number of these stand right behind the key that they are of. Active times count as a part of the stream. So they
// are also in its payload, where Redis and Valkey ignore what follows the value.
inline constexpr std::string_view kAuxFieldDeadlines = "chainring-field-deadlines";  // (field, deadline i64) ...
inline constexpr std::string_view kAuxActiveTimes = "chainring-active-times";        // (group, consumer, time i64) ...

}  // namespace chainring::engine
