// Explains why slots wait for append-only logs, what each of these logs is worth, and what an operator can do
// (docs/design/persistence.md).
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <optional>

#include "coordinator/report/reports.h"
#include "coordinator/ring/start_planner.h"

namespace chainring::coordinator {

struct LogWait : LogWaitReport {
  Slots from_logs;  // the slots that `slots` counts, and those that are started from logs meanwhile
};

// Returns nullopt when no slot waits for a log. Time: linear in the slots of all surveyed logs.
[[nodiscard]] std::optional<LogWait> log_wait(const RingState& ring, const StartPlanner& planner);

// The last start from logs [crash-kept]. Returns nullopt if there has been none, while some of its slots are still
// sealed, and when they have restarted empty since.
[[nodiscard]] std::optional<StatusReport::WentBack> went_back(const RingState& ring);
// Whether the last start from logs has ended, and the data has not gone back in it [logs-are-complete].
[[nodiscard]] bool has_started_whole(const RingState& ring);

// The number of slots whose writes are refused, because the logs of all their members are behind [log-brakes].
[[nodiscard]] uint32_t slots_with_all_logs_behind(const RingState& ring);

}  // namespace chainring::coordinator
