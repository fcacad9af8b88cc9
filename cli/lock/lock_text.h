// The texts of `chainring lock`. Thread-safety: value types and pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "client/redis_client.h"

namespace chainring::cli {

// The answer to LOCK INFO.
struct LockReport {
  std::string name;
  std::string owner;  // empty for a shared lock, and for a lock that is no string
  int64_t token = 0;
  Millis ttl = -1;  // -1: the lock has no TTL
  Millis held = 0;
  int64_t client = 0;   // its id; 0: not known
  std::string address;  // of the client; empty: not known
  int64_t holders = 1, waiters = 0;
  Millis pinned = 0;  // for how long a transaction has pinned it; 0: none has, or only for a moment
};

// Unknown fields are ignored, and missing ones keep their defaults.
[[nodiscard]] LockReport parse_lock_info(std::string name, const client::RedisReply& reply);

// A table with a row for each lock.
[[nodiscard]] std::string lock_table(const std::vector<LockReport>& locks);
// A line for each field, as in "owner:   ann".
[[nodiscard]] std::string to_text(const LockReport& lock);

// Parses a whole number with one of the units ms, s, m and h. Durations of more than a year are refused.
[[nodiscard]] std::optional<Millis> parse_duration(std::string_view text);

}  // namespace chainring::cli
