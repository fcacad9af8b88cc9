// What a step of a transaction over several slots does to a database (protocol::Step). Heads of slots and the
// coordinators' leader share it; locking and undoing are theirs.
//
// Thread-safety: that of the database.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "engine/database.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::engine {

// The reply to `look`.
struct KeyLook {
  bool exists = false;
  ValueType type = ValueType::string;
  uint64_t bytes = 0;  // of memory

  void fields(auto& a) { a(exists, type, bytes); }
};

// The reply to `find` is a vector of these, one for each database that has the key. It may have expired.
// An arrival note is reported as kArrivalDatabase, and a fallback as its database plus kFallback.
struct FoundKey {
  static constexpr uint8_t kFallback = 128;

  uint8_t db = 0;
  uint64_t bytes = 0;  // see travelling_bytes()

  void fields(auto& a) { a(db, bytes); }
};

// About how large a value is on its way to another slot. Strings travel uncompressed.
[[nodiscard]] inline uint64_t travelling_bytes(const KeyView& view) {
  return std::max<uint64_t>(view.bytes, view.text.size());
}

// The reply to `read`.
struct ValuePiece {
  std::string_view next;  // the position of the next piece; empty behind the last one
  std::string_view ops;   // for `write`, with deadlines by the wall clock; empty when the key is absent

  void fields(auto& a) { a(next, ops); }
};

// The reply to a walk by INFO is a vector of these, one for each database.
struct DatabaseFigures {
  uint64_t keys = 0;
  uint64_t expires = 0;
  Millis mean_ttl = 0;
  uint64_t subexpiry = 0;

  void fields(auto& a) { a(keys, expires, mean_ttl, subexpiry); }
};

[[nodiscard]] constexpr bool uses_trace(protocol::Step::Kind kind) {
  return kind >= protocol::Step::Kind::keep_fallback && kind <= protocol::Step::Kind::note_arrival;
}

// Whether the step reads or writes a value as it is stored.
[[nodiscard]] constexpr bool carries_value(protocol::Step::Kind kind) {
  using enum protocol::Step::Kind;
  return kind == read || kind == write || kind == draft || kind == adopt;
}

inline constexpr size_t kTravellingPieceBytes = size_t{256} << 10;
inline constexpr std::string_view kMalformedValue = "ERR a peer sent a malformed value";

// The ops of a ValuePiece for another key. Returns nullopt if they are malformed. Throws what the pacer throws.
[[nodiscard]] std::optional<std::string> ops_for_key(std::string_view piece, uint8_t db, std::string_view key,
                                                     Pacer* pacer, Millis later_by = 0);

// What a step names. Lifetime of the views: the step's.
struct ParsedStep {
  const protocol::CommandSpec* command = nullptr;  // of run, rehearse, walk and peek; never a script
  std::vector<std::string_view> keys;
};
// nullopt when the step is malformed.
[[nodiscard]] std::optional<ParsedStep> parse_step(const protocol::Step& step);

// Carries out a step of any kind but lock, lock_all, dismiss and draft, and adds its changes to `ops`. The step sets
// context.db. An error is the text for the client; the caller undoes the whole attempt then. Throws what the pacer
// throws.
[[nodiscard]] Status run_step(Database& database, const protocol::Step& step, const ParsedStep& parsed,
                              ExecContext context, std::string& reply, Ops& ops,
                              size_t piece_bytes = kTravellingPieceBytes);

}  // namespace chainring::engine
