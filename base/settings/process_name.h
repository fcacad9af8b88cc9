// What a process may be called. Names stand in files, logs, metrics and messages, so they need no quoting anywhere.
//
// Thread-safety: a pure function.
#pragma once

#include <cstddef>
#include <string_view>

namespace chainring {

inline constexpr size_t kNameBytesMax = 64;

[[nodiscard]] inline bool is_name(std::string_view text) {
  if (text.empty() || text.size() > kNameBytesMax) return false;
  for (const char c : text) {
    const bool letter_or_digit = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (!letter_or_digit && c != '_' && c != '.' && c != '-') return false;
  }
  return true;
}

}  // namespace chainring
