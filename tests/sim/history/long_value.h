// Values that are longer than one piece of a slot's copy. Such a value consists of parts of equal length, and each part
// repeats one word. The notebook and the judge have only the words: "v1.7,v1.7,v2.9". The word "0" means a part of zero
// bytes.
//
// Thread-safety: pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace chainring::sim {

// It does not divide the size of a copy's piece, so that parts cross the pieces' ends.
inline constexpr size_t kLongPartBytes = 200'000;
inline constexpr std::string_view kZeros = "0";

[[nodiscard]] std::vector<std::string> parts_of(const std::string& value);
[[nodiscard]] std::string joined_parts(const std::vector<std::string>& parts);

// Convert words to the bytes that a client sends, and received bytes to words. summed_up() returns nullopt for bytes
// that no client can have written.
[[nodiscard]] std::string spelled_out(const std::string& value);
[[nodiscard]] std::optional<std::string> summed_up(std::string_view bytes);

}  // namespace chainring::sim
