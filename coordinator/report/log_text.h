// The texts about append-only logs that the status, the leader's log and the operator's commands share.
//
// Thread-safety: pure functions.
#pragma once

#include <string>

#include "coordinator/report/reports.h"

namespace chainring::coordinator {

// A table that says of each log when it ends, and whether it counts.
[[nodiscard]] std::string to_text(const LogWaitReport& wait);

}  // namespace chainring::coordinator
