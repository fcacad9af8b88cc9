// Builds parts of messages. Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::cli {

[[nodiscard]] std::string join_with(std::string_view separator, const auto& parts) {
  std::string text;
  for (const auto& part : parts) append_text(text, text.empty() ? "" : separator, part);
  return text;
}

}  // namespace chainring::cli
