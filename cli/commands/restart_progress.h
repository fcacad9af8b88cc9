// Compares the status of a cluster before and after a restart, to find the processes that are not back. It also plans
// the steps of a rolling restart. Thread-safety: value types and pure functions.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/status_report.h"

namespace chainring::cli {

// A coordinator, a node or a router. Its workers count as one, because their number may change with the restart.
struct RunningService {
  std::string title;  // "node n1"
  std::string host;   // of one of its processes, like the port
  uint16_t port = 0;
  std::set<std::string> incarnations = {};
};

// The coordinators come first, then the nodes, then the routers.
[[nodiscard]] std::vector<RunningService> running_services(const client::StatusReport& report);

// Those of `before` that do not run in `now`, or still have one of their old processes.
[[nodiscard]] std::vector<RunningService> not_restarted(const std::vector<RunningService>& before,
                                                        const std::vector<RunningService>& now);

// The running services, host by host. The leader's host comes last, and the leader is the last one on it, so that the
// leadership changes only once. Routers come before nodes, so that `chainring host` drains its router first.
[[nodiscard]] std::vector<RunningService> rolling_order(const client::StatusReport& report);

// What a process says about itself in INFO.
struct ProcessInfo {
  std::string run_id;
  std::string wire_version;  // empty: the release does not tell it
};

// Says in one line why a service is not back. `answer` is what its address answers now, `old_run_id` is from before the
// restart, and `leader_wire_version` is -1 without a leader.
[[nodiscard]] std::string why_not_back(const RunningService& service, const Result<ProcessInfo>& answer,
                                       std::string_view old_run_id, int64_t leader_wire_version);

}  // namespace chainring::cli
