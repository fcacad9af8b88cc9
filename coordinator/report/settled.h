// Decides from the status whether a cluster is settled. The leader and the operator's commands use the same rules.
// Each function returns the first reason against it as printable text, or an empty text.
//
// Thread-safety: pure functions.
#pragma once

#include "coordinator/report/reports.h"

namespace chainring::coordinator {

// Every slot must be served with all its copies, no move may be due, and no coordinator may be behind.
[[nodiscard]] std::string why_unsettled(const StatusSummary& status);
// Besides, every process must be ready, so that the cluster can spare any one of them [one-at-a-time].
[[nodiscard]] std::string why_none_can_stop(const StatusSummary& status);

}  // namespace chainring::coordinator
