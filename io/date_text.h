// Dates with a time of day, as people read and type them.
//
// Thread-safety: safe, unless another thread changes the environment.
#pragma once

#include <optional>
#include <string>

#include "base/time.h"

namespace chainring::io {

// "2027-01-06 07:00:03 UTC"
[[nodiscard]] std::string utc_text(Millis wall);

// Takes that form, ISO 8601 with seconds, or the seconds since 1970. A time without a zone is the machine's local time.
[[nodiscard]] std::optional<Millis> parse_date(std::string text);

}  // namespace chainring::io
