// Values in Redis' RDB format, as DUMP and RESTORE exchange them: [type][value][version u16][CRC-64 of all before].
//
// We write the oldest form that can hold a value, with the version of Redis 7.0; only hashes whose fields expire need
// that of Redis 7.4. We read what any server up to Redis 7.4 has written.
//
// Thread-safety: pure functions over plain values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "engine/rdb/compact.h"
#include "engine/rdb/rdb_stream.h"
#include "engine/value.h"

namespace chainring::engine {

struct RdbValue {
  ValueType type = ValueType::string;
  std::string text;               // of a string
  Texts elements;                 // of a list, set or sorted set; of a hash each field with its value behind it
  std::vector<double> scores;     // of a sorted set, one for each element
  std::vector<Millis> deadlines;  // of a hash, one for each field, kNoDeadline for none; empty when no field expires
  RdbStream stream;

  [[nodiscard]] uint64_t bytes(RdbSteps steps = {}) const;  // of all texts
};

[[nodiscard]] std::string write_payload(const RdbValue& value, RdbSteps steps = {});

// What stands behind every payload: the version and a checksum.
void write_footer(std::string& payload);
[[nodiscard]] std::string_view without_footer(std::string_view payload);  // REQUIRES: verify_payload()

// Returns false when the version is newer than ours, or the checksum differs.
[[nodiscard]] bool verify_payload(std::string_view payload, RdbSteps steps = {});

enum class RdbFault { none, malformed, too_long };
// REQUIRES: verify_payload(). `inflated_bytes_max` bounds what compressed strings may become.
[[nodiscard]] RdbFault read_payload(std::string_view payload, size_t inflated_bytes_max, RdbValue& value,
                                    RdbSteps steps = {});

}  // namespace chainring::engine
