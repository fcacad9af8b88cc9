// Thread-safety: that of stdio.
#pragma once

#include <cstdio>
#include <string_view>

namespace chainring::console {

inline constexpr char kHomeAndClear[] = "\x1b[H\x1b[J";  // for a terminal

// Prints to standard output at once, so that whoever reads a pipe sees progress as it happens.
inline void print_now(std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
  std::fflush(stdout);
}

}  // namespace chainring::console
