// The conditions of SET and DELEX that compare the string of a key with a value, or its digest with a digest.
//
// Thread-safety: none. Lifetime: one execution.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "engine/call.h"

namespace chainring::engine {

struct Comparison {
  bool wants_equal = true;
  bool of_digest = false;
  std::string_view operand;
};

// IFEQ, IFNE, IFDEQ or IFDNE at `at`, with its operand. Returns nothing for other words, and if the operand is missing.
[[nodiscard]] std::optional<Comparison> parse_comparison(const Call& call, size_t at);

// Whether the condition holds. A missing key differs from everything. Writes the error and returns nothing if a string
// is compared with a digest of the wrong length. REQUIRES: `entry` is a string or nullptr.
[[nodiscard]] std::optional<bool> compare_string(Call& call, const Entry* entry, const Comparison& comparison);

// The 64-bit XXH3 hash of the string, as 16 hexadecimal digits in lower case. Clients compute it too, so it never
// changes. The command may give way meanwhile. REQUIRES: `entry` is a string.
[[nodiscard]] std::string digest_of_string(Call& call, const Entry& entry);

}  // namespace chainring::engine
