// Parses sizes in the notation of Redis' settings.
// Thread-safety: a pure function.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace chainring {

inline constexpr int64_t kKiB = 1024;
inline constexpr int64_t kMiB = 1024 * kKiB;
inline constexpr int64_t kGiB = 1024 * kMiB;

// A whole number that may end in b, k, kb, m, mb, g or gb: k is 1000, kb and KiB are 1024. nullopt when the text is no
// such size, or the size is too great.
[[nodiscard]] std::optional<int64_t> parse_size(std::string_view text);

}  // namespace chainring
