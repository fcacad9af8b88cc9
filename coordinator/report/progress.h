// Formats the progress of resharding or of a load as one line.
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "coordinator/report/reports.h"

namespace chainring::coordinator {

// "40 %, about 12 s more"
[[nodiscard]] std::string loading_text(const LoadingReport& loading);

// One line without its newline: label, bar, slots, bytes, rate and time left, or the reason why nothing moves.
[[nodiscard]] std::string progress_line(std::string_view label, const ReshardReport& report);

// The state in one line: "idle", or progress_line() with the change as its label.
[[nodiscard]] std::string reshard_text(const ReshardReport& report);

}  // namespace chainring::coordinator
