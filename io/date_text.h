// Reads dates with a time of day, as people type them.
//
// Thread-safety: safe, unless another thread changes the environment.
#pragma once

#include <optional>
#include <string>

#include "base/time.h"

namespace chainring::io {

// Takes the form of utc_text(), ISO 8601 with seconds, or the seconds since 1970. A time without a zone is the
// machine's local time.
[[nodiscard]] std::optional<Millis> parse_date(std::string text);

}  // namespace chainring::io
