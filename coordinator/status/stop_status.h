// Reports how saving and loading the data of a graceful shutdown is going.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include "coordinator/report/reports.h"
#include "coordinator/ring/seal_planner.h"

namespace chainring::coordinator {

struct StopStatus : StatusReport::Stop {
  uint32_t unsealed = 0;     // slots that are in a log, and wait for absent members [memory-before-disk]
  std::string reasons;       // for each node that should have a sealed slot: why it does not
  std::string without_room;  // the nodes with less free disk space than their data takes in memory
};

[[nodiscard]] StopStatus stop_status(const RingState& ring, const SealPlanner::Reports& reports);

}  // namespace chainring::coordinator
