// Completes the advice of the coordinators, which do not know that `chainring up` runs them [advice-works].
// Thread-safety: a pure function.
#pragma once

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>

#include "base/text.h"
#include "console/phrases.h"

namespace chainring::client {

// Adds --dir to each complete recovery command in the text, so that the command finds the peer secret.
[[nodiscard]] inline std::string with_up_directory(std::string text, const std::string& directory) {
  constexpr std::string_view kCommand = "chainring recover --cluster ";
  const bool is_plain = std::ranges::all_of(
      directory, [](unsigned char c) { return std::isalnum(c) != 0 || c == '/' || c == '.' || c == '-' || c == '_'; });
  const std::string option = concat(" --dir ", is_plain ? directory : console::shell_quoted(directory));
  for (size_t at = text.find(kCommand); at != std::string::npos; at = text.find(kCommand, at + option.size())) {
    at = std::min(text.find(' ', at + kCommand.size()), text.size());
    text.insert(at, option);
  }
  return text;
}

}  // namespace chainring::client
