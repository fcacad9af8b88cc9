// Formats the plan and the outcome of a change of the ring for an operator.
// Thread-safety: pure functions.
#pragma once

#include <string>

#include "base/quantity.h"
#include "client/status_report.h"
#include "coordinator/report/progress.h"

namespace chainring::cli {

// The totals of a finished change: "8192 slots changed, 41.2 MB copied in 0.8 s".
[[nodiscard]] std::string totals_text(const client::ReshardReport::Last& totals);

// Says that slots have fewer copies than are wanted.
[[nodiscard]] std::string few_copies_text(int64_t held, int64_t wanted);
[[nodiscard]] std::string to_text(const client::PlanReport& plan);

}  // namespace chainring::cli
