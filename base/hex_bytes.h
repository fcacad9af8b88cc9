// Writes bytes as text. Thread-safety: a pure function.
#pragma once

#include <string>

namespace chainring {

// Returns two lower-case hexadecimal digits for each element of a range of `char` or `unsigned char`.
[[nodiscard]] std::string hex_of_bytes(const auto& bytes) {
  constexpr char kDigits[] = "0123456789abcdef";
  std::string text;
  for (const auto byte : bytes) {
    const auto value = static_cast<unsigned char>(byte);
    text += {kDigits[value >> 4], kDigits[value & 15]};
  }
  return text;
}

}  // namespace chainring
