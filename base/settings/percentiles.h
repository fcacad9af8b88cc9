// The value of latency-tracking-info-percentiles.
//
// Thread-safety: pure functions.
#pragma once

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace chainring {

inline constexpr size_t kPercentilesMax = 64;

// Returns nothing unless the text has at most kPercentilesMax numbers from 0 to 100, with a space between them.
[[nodiscard]] inline std::optional<std::vector<double>> parse_percentiles(std::string_view text) {
  std::vector<double> percentiles;
  while (!text.empty()) {
    const std::string word(text.substr(0, text.find(' ')));
    text.remove_prefix(std::min(word.size() + 1, text.size()));
    double value = -1;
    const char* const end = word.data() + word.size();
    const bool is_valid = std::from_chars(word.data(), end, value).ptr == end && value >= 0 && value <= 100;
    if (!is_valid || percentiles.size() == kPercentilesMax) return std::nullopt;
    percentiles.push_back(value);
  }
  return percentiles;
}

// Has six decimals at most, and no zeros at their end.
[[nodiscard]] inline std::string percentile_text(double percentile) {
  std::string text = std::to_string(percentile);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text;
}

}  // namespace chainring
