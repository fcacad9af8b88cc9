// Secrets that operators type, or that are drawn. No argument of a command holds them, for `ps` shows those.
// Thread-safety: none; uses standard input and output.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace chainring::console {

[[nodiscard]] bool is_at_terminal();  // standard input

// The next line of standard input. At a terminal it is asked for, and typed without echo. An error when there is none,
// or it is empty.
[[nodiscard]] Result<std::string> read_secret(std::string_view question);

// 128 random bits in hexadecimal.
[[nodiscard]] std::string draw_secret();

}  // namespace chainring::console
