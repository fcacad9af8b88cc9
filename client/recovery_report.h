// The answer to `RING RECOVER PLAN` (docs/status.md). Thread-safety: value types and pure functions.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "coordinator/report/reports.h"

namespace chainring::client {

using coordinator::RecoveryReport;

// As parse_status().
[[nodiscard]] Result<RecoveryReport> parse_recovery(std::string_view json);

// For people.
[[nodiscard]] std::string to_text(const RecoveryReport& report);

}  // namespace chainring::client
