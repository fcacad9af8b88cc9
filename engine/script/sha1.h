// SHA-1, by which clients name scripts. It protects nothing: texts with the same digest can be made.
//
// Thread-safety: pure functions.
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace chainring::engine {

// The digest in 40 lower-case hexadecimal digits. `after_block` is called after every 64 bytes, and may throw.
[[nodiscard]] std::string sha1_hex(std::string_view text, const std::function<void()>& after_block = {});

}  // namespace chainring::engine
