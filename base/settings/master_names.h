// The names under which Sentinel clients ask for their master. Thread-safety: pure functions.
#pragma once

#include <algorithm>
#include <string_view>

namespace chainring {

inline constexpr size_t kMasterNameBytesMax = 256;
inline constexpr size_t kMasterNamesMax = 64;

// Whether the name can be one word of a Sentinel's event, in which spaces separate the words.
[[nodiscard]] inline bool is_master_name(std::string_view name) {
  const auto splits = [](char c) { return static_cast<unsigned char>(c) <= ' ' || c == '\x7f'; };
  return !name.empty() && name.size() <= kMasterNameBytesMax && std::ranges::none_of(name, splits);
}

}  // namespace chainring
