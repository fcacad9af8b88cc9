// The texts about append-only logs that the status, the leader's log and the operator's commands share.
//
// Thread-safety: pure functions.
#pragma once

#include <string>

#include "base/time.h"
#include "coordinator/report/reports.h"

namespace chainring::coordinator {

// "2026-03-01 14:05:09.250 UTC". Times before 1970 or after 9999 are shown as these limits.
[[nodiscard]] std::string utc_text(Millis time);

// A table that says of each log when it ends, and whether it counts.
[[nodiscard]] std::string to_text(const LogWaitReport& wait);

}  // namespace chainring::coordinator
