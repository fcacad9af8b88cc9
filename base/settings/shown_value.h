// Keeps secrets out of the errors about values that were given in the wrong place [no-secret-logged].
//
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "base/utf8.h"

namespace chainring {

// Whether the value has PEM text, also in base64, or has credentials as a URL does.
[[nodiscard]] inline bool may_hold_secret(std::string_view value) {
  const size_t at = value.rfind('@');
  return value.find("-----BEGIN") != std::string_view::npos || value.starts_with("LS0tLS1CRUdJT") ||
         (at != std::string_view::npos && value.find(':') < at);
}

// The value as an error may repeat it.
[[nodiscard]] inline std::string shown_value(std::string_view value) {
  return may_hold_secret(value) ? "..." : printable(value);
}

}  // namespace chainring
