// The man page and the completion for bash, made from the program's own options so that they cannot go stale.
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "console/command_doc.h"

namespace chainring::console {

// chainring(1), in the man macros of roff.
[[nodiscard]] std::string man_page(const CommandDoc& program, std::string_view version);

// A script that bash-completion loads when the program's name is typed.
[[nodiscard]] std::string bash_completion(const CommandDoc& program);

}  // namespace chainring::console
