// Formats the status as tables for people. RING STATUS and `chainring status` both print this text.
// Thread-safety: a pure function.
#pragma once

#include <string>

#include <span>
#include "coordinator/report/reports.h"

namespace chainring::coordinator {

[[nodiscard]] std::string to_text(const StatusReport& report);

// The first names and the number of the others, as in "n1, n2 and 3 more".
[[nodiscard]] std::string some_names(std::span<const std::string> names, size_t shown_max);

// A line for each release that runs.
[[nodiscard]] std::string releases_text(const UpgradeReport& upgrade, bool with_names);

}  // namespace chainring::coordinator
