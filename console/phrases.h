// Builds parts of messages. Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"

namespace chainring::console {

// One word of a command that the operator may copy into a shell.
[[nodiscard]] inline std::string shell_quoted(std::string_view value) {
  std::string text = printable(value);
  for (size_t at = text.find('\''); at != std::string::npos; at = text.find('\'', at + 4)) text.replace(at, 1, "'\\''");
  return concat('\'', text, '\'');
}

}  // namespace chainring::console
