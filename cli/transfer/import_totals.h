// What an import has written and what it has skipped. Thread-safety: none. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace chainring::cli {

inline constexpr size_t kShownNameBytesMax = 100;
// The beginning of a key or another name, quoted and safe for a terminal.
[[nodiscard]] std::string quoted_name(std::string_view name);

inline constexpr std::string_view kUnsupportedKeys = "keys of types that Chainring does not have";

struct ImportTotals {
  struct Skipped {
    uint64_t count = 0;
    std::string names;  // the first few, printable
  };

  // Lifetime: `what` must be a constant.
  void skip(std::string_view what, std::string_view name);
  // The lines for the operator. `took` is a duration for people.
  [[nodiscard]] std::string text(std::string_view took) const;

  uint64_t keys = 0, locks = 0, libraries = 0;
  uint64_t commands = 0;                        // that were replayed
  std::map<std::string_view, Skipped> skipped;  // by what they are
};

}  // namespace chainring::cli
