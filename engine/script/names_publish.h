// Whether a script may publish, as far as its text shows [publishers-wait].
//
// Thread-safety: pure functions.
#pragma once

#include <algorithm>
#include <string_view>

#include "base/text.h"

namespace chainring::engine {

[[nodiscard]] inline bool is_publish(std::string_view word) {
  return equals_ignoring_case(word, "publish") || equals_ignoring_case(word, "spublish");
}

// Whether the text has the name of PUBLISH or SPUBLISH between quotes or brackets, as a Lua string has.
[[nodiscard]] inline bool names_publish(std::string_view text) {
  const auto is_quote = [](char one) { return one == '\'' || one == '"' || one == '[' || one == ']'; };
  for (;;) {
    const auto length = static_cast<size_t>(std::ranges::find_if(text, is_quote) - text.begin());
    if (length == text.size()) return false;
    if (is_publish(text.substr(0, length))) return true;
    text.remove_prefix(length + 1);
  }
}

}  // namespace chainring::engine
