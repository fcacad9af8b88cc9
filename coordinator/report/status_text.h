// Formats the status as tables for people. RING STATUS and `chainring status` both print this text.
// Thread-safety: a pure function.
#pragma once

#include <string>

#include "coordinator/report/reports.h"

namespace chainring::coordinator {

[[nodiscard]] std::string to_text(const StatusReport& report);

// A line for each release that runs.
[[nodiscard]] std::string releases_text(const UpgradeReport& upgrade, bool with_names);

}  // namespace chainring::coordinator
