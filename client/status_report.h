// Reads the JSON replies to RING STATUS, RING RESHARD and RING PLAN (docs/status.md).
// Thread-safety: value types and pure functions.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "coordinator/report/reports.h"
#include "coordinator/report/status_text.h"

namespace chainring::client {

using coordinator::LogWaitState;
using coordinator::NodeLogState;
using coordinator::NodeState;
using coordinator::PlanReport;
using coordinator::ReshardReport;
using coordinator::ReshardState;
using coordinator::StatusReport;
using coordinator::StopState;
using coordinator::UpgradeState;

// A field that is missing or has another type keeps its default, and unknown fields are ignored. A state of a later
// release is read as `unknown`. So different versions understand each other.
[[nodiscard]] Result<StatusReport> parse_status(std::string_view json);
[[nodiscard]] Result<ReshardReport> parse_reshard(std::string_view json);
[[nodiscard]] Result<PlanReport> parse_plan(std::string_view json);

// The reason why a starting cluster does not serve yet.
struct WaitReason {
  std::string what;           // one line; empty: every node is up and every slot is served
  bool has_no_limit = false;  // saved data is loaded, or waits for the operator
};
[[nodiscard]] WaitReason startup_wait_reason(const StatusReport& report, int nodes);

}  // namespace chainring::client
