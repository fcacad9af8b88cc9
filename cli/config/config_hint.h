// What is wrong with a configuration file that is no TOML, as far as its lines tell.
// Thread-safety: a pure function.
#pragma once

#include <string>
#include <string_view>

#include "base/settings/settings.h"

namespace chainring::cli {

// For a file of Redis the TOML that says the same; for texts without quotation marks the right lines. Empty when the
// text is neither. No secret is repeated.
[[nodiscard]] std::string explain_config(std::string_view text, const std::string& file, Role role);

}  // namespace chainring::cli
