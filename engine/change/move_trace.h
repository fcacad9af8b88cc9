// The traces that a moved key leaves in its two slots until their logs have settled [moved-keys-durable].
//
// A *fallback* is the value as it has left the previous slot, which keeps it in kFallbackDatabase. An *arrival note* is
// an empty string in kArrivalDatabase of the new slot. It says that the key has arrived there with all its databases.
// Logs and saved slots contain the names of traces, so their form never changes [log-format].
//
// Thread-safety: a value type. Lifetime: that of the viewed key or name.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "engine/ops.h"

namespace chainring::engine {

struct MoveTrace {
  uint64_t era = 0;  // the trace is void unless this is protocol::KeyMove::trace_era()
  uint8_t db = 0;    // the database in which the value was, or kArrivalDatabase for an arrival note
  std::string_view key;

  void fields(auto& a) { a(era, db, key); }

  [[nodiscard]] static std::optional<MoveTrace> named(std::string_view name) { return decode<MoveTrace>(name); }
  [[nodiscard]] std::string name() const { return encode(*this); }
  [[nodiscard]] bool is_fallback() const { return db != kArrivalDatabase; }
  [[nodiscard]] uint8_t keyspace() const { return is_fallback() ? kFallbackDatabase : kArrivalDatabase; }
};

}  // namespace chainring::engine
