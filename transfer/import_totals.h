// What an import has written and what it has skipped. Thread-safety: none. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace chainring::transfer {

inline constexpr size_t kShownNameBytesMax = 100;
// The beginning of a key or another name, quoted and safe for a terminal.
[[nodiscard]] std::string quoted_name(std::string_view name);

inline constexpr std::string_view kUnsupportedKeys = "keys of types that Chainring does not have";

// Counts things, and keeps the names of the first few.
struct NamedCount {
  void add(std::string_view name);
  [[nodiscard]] std::string text() const;  // "2 ('a' 'b')"

  uint64_t count = 0;
  std::string names;  // printable
};

struct ImportTotals {
  // Lifetime: `what` must be a constant.
  void skip(std::string_view what, std::string_view name);
  // The lines for the operator. `took` is a duration for people.
  [[nodiscard]] std::string text(std::string_view took) const;

  uint64_t keys = 0, locks = 0, libraries = 0;
  uint64_t commands = 0;                           // that were replayed
  std::map<std::string_view, NamedCount> skipped;  // by what they are
};

}  // namespace chainring::transfer
