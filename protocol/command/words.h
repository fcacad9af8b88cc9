// Lists within the texts of command rows.
//
// Thread-safety: pure. Lifetime: views into `text`.
#pragma once

#include <algorithm>
#include <string_view>
#include <vector>

namespace chainring::protocol {

// The parts of `text` between separators, without the spaces before them.
[[nodiscard]] inline std::vector<std::string_view> split_words(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const size_t end = std::min(text.find(separator), text.size());
    std::string_view part = text.substr(0, end);
    while (part.starts_with(' ')) part.remove_prefix(1);
    if (!part.empty()) parts.push_back(part);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

}  // namespace chainring::protocol
