// Random ids in the form of Redis' run id.
//
// Thread-safety: that of the Random.
#pragma once

#include <string>
#include <string_view>

#include "base/random.h"

namespace chainring {

// Returns 40 hexadecimal digits.
[[nodiscard]] inline std::string draw_hex_id(Random& random) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string id;
  for (int i = 0; i < 40; ++i) id.push_back(kDigits[random.below(kDigits.size())]);
  return id;
}

}  // namespace chainring
