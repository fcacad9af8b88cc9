// The ids of a stream's entries: a time in milliseconds, and a number within it.
//
// Thread-safety: plain values.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace chainring::engine {

struct StreamId {
  uint64_t ms = 0;
  uint64_t seq = 0;

  friend constexpr auto operator<=>(const StreamId&, const StreamId&) = default;
  void fields(auto& a) {
    varint_field(a, ms);
    varint_field(a, seq);
  }
};
inline constexpr StreamId kGreatestStreamId{UINT64_MAX, UINT64_MAX};

// The neighbours of an id; nullopt behind the greatest and before 0-0.
[[nodiscard]] std::optional<StreamId> id_behind(const StreamId& id);
[[nodiscard]] std::optional<StreamId> id_before(const StreamId& id);

// An id as Redis reads it: "ms-seq", or "ms" alone, which means ms-`missing_seq`.
[[nodiscard]] std::optional<StreamId> parse_stream_id(std::string_view text, uint64_t missing_seq);
// The same for XADD, which also takes "ms-*": `seq_given` becomes false then.
[[nodiscard]] std::optional<StreamId> parse_new_stream_id(std::string_view text, bool& seq_given);

// An id's text: "ms-seq".
class StreamIdText {
 public:
  explicit StreamIdText(const StreamId& id);
  [[nodiscard]] std::string_view view() const { return {bytes_, size_}; }

 private:
  char bytes_[41];
  size_t size_;
};

}  // namespace chainring::engine
