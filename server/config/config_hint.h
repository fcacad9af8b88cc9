// What is wrong with a configuration file that is no TOML, as far as its lines tell.
// Thread-safety: a pure function.
#pragma once

#include <string>
#include <string_view>

#include "base/settings/settings.h"

namespace chainring::server {

// Returns the right lines for texts that lack their quotation marks, or else an empty text. No secret is repeated.
[[nodiscard]] std::string explain_config(std::string_view text, const std::string& file, Role role);

}  // namespace chainring::server
