// Builds parts of messages. Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "base/text.h"

namespace chainring::cli {

// "1 key" or "2 keys". `many` is needed only where the plural is not `one` with an s.
[[nodiscard]] std::string quantity_text(auto count, std::string_view one, std::string_view many = {}) {
  if (count == 1) return concat("1 ", one);
  return many.empty() ? concat(count, ' ', one, 's') : concat(count, ' ', many);
}

[[nodiscard]] std::string join_with(std::string_view separator, const auto& parts) {
  std::string text;
  for (const auto& part : parts) append_text(text, text.empty() ? "" : separator, part);
  return text;
}

}  // namespace chainring::cli
