// Suggestions "did you mean ...?" for mistyped names. Thread-safety: a pure function.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace chainring::console {

// "; did you mean 'lease-ms'?" when one of `known` is similar enough to `given`, otherwise an empty text.
[[nodiscard]] std::string did_you_mean(std::string_view given, std::span<const std::string_view> known);

}  // namespace chainring::console
