// Finds the prefixes of a key's name, without knowing how the application names its keys.
//
// Thread-safety: pure functions.
#pragma once

#include <string_view>

namespace chainring::protocol {

inline constexpr size_t kPrefixBytesMax = 96, kPrefixLevelsMax = 3;

// Calls visit(prefix) from the shortest prefix to the longest: "app:" and "app:user:" for "app:user:17". A name without
// a colon, slash or bar has one prefix, such as "user_" or the "user" of "user17". It is empty if there is no such
// part.
void for_each_prefix(std::string_view name, const auto& visit) {
  name = name.substr(0, kPrefixBytesMax);
  size_t levels = 0;
  const auto separates = [&](size_t i) { return name[i] == ':' || name[i] == '/' || name[i] == '|'; };
  for (size_t i = 1; i < name.size() && levels < kPrefixLevelsMax; ++i) {
    if (!separates(i) || (i + 1 < name.size() && separates(i + 1))) continue;
    visit(name.substr(0, i + 1));
    ++levels;
  }
  if (levels > 0) return;
  const size_t end = name.find_first_of("_-.#0123456789");
  if (end == std::string_view::npos) return visit(std::string_view());
  visit(name.substr(0, name[end] >= '0' && name[end] <= '9' ? end : end + 1));
}

}  // namespace chainring::protocol
