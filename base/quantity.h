// Formats quantities for people. Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/text.h"
#include "base/time.h"

namespace chainring {

// "1 key" or "2 keys". `many` is needed only where the plural is not `one` with an s.
[[nodiscard]] std::string quantity_text(auto count, std::string_view one, std::string_view many = {}) {
  if (count == 1) return concat("1 ", one);
  return many.empty() ? concat(count, ' ', one, 's') : concat(count, ' ', many);
}
// "[#####...............] 25 %". REQUIRES: 0 <= part <= whole, or whole <= 0.
[[nodiscard]] std::string progress_bar(int64_t part, int64_t whole);
// "25 %" for 0.25. Only the whole is "100 %".
[[nodiscard]] std::string percent_text(double share);
// "512 B", "41.2 MB"; units are powers of 1000.
[[nodiscard]] std::string bytes_text(int64_t bytes);
// "0.8 s", "12 s", "3 min 20 s", "2 h 5 min".
[[nodiscard]] std::string duration_text(Micros duration);
// "2027-01-06 07:00:03 UTC". Times before 1970 or after 9999 are shown as these limits.
[[nodiscard]] std::string utc_text(Millis wall);
// The same with milliseconds: "2027-01-06 07:00:03.250 UTC".
[[nodiscard]] std::string precise_utc_text(Millis wall);

}  // namespace chainring
