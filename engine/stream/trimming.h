// The options of XADD and XTRIM, and which of the oldest entries they remove.
//
// Thread-safety: none. Lifetime: one execution.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "engine/call.h"
#include "engine/stream/stream.h"

namespace chainring::engine {

// What a removal does about entries that groups have not processed yet.
enum class References {
  keep,     // KEEPREF: they go, and stay pending
  drop,     // DELREF: they go, and are pending no more
  respect,  // ACKED: they stay
};
// nullopt when the argument is none of the three words.
[[nodiscard]] std::optional<References> parse_references(const Call& call, size_t arg);
// Whether a group has not been given this id yet, or has not acknowledged it.
[[nodiscard]] bool is_referenced(Call& call, const Stream& stream, const StreamId& id);

struct StreamTrimming {
  enum class By { nothing, length, id };
  By by = By::nothing;
  uint64_t length_max = 0;
  StreamId id_min;
  bool approximate = false;  // "~". With References::keep, only whole blocks go.
  uint64_t entries_max = 0;  // 0: any number
  References references = References::keep;
};

struct StreamAddOptions {
  StreamTrimming trimming;
  bool no_stream = false;  // NOMKSTREAM
  bool id_given = false;   // not "*"
  bool seq_given = false;  // not "ms-*"
  StreamId id;
  size_t first_field = 0;  // the argument behind the id
};

// They write the error and return false when the arguments are wrong.
[[nodiscard]] bool parse_add_options(Call& call, StreamAddOptions& options);
[[nodiscard]] bool parse_trim_options(Call& call, StreamTrimming& trimming);

// Call::expect_change() for trim_stream().
void expect_trimming(Call& call, const Stream& stream, const StreamTrimming& trimming);
// Returns the number of removed entries.
uint64_t trim_stream(Call& call, const Key& key, const Stream& stream, const StreamTrimming& trimming);

}  // namespace chainring::engine
