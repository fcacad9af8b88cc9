// The one account of slots that are being saved, are on disk, or are being loaded.
//
// **[loads-show-progress]** The status shows the progress and the time left of each node that reads its files. Such a
// node uses all its CPU time on purpose, so the status does not call it overloaded. The progress of loads and saves is
// measured in bytes, because one slot may have all keys.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <map>
#include <set>

#include "coordinator/status/log_wait.h"

namespace chainring::coordinator {

struct StopStatus : StatusReport::Stop {
  uint32_t unsealed = 0;             // slots that are in a final save, and wait for absent members [memory-before-disk]
  std::string reasons;               // for each node that should have a sealed slot: why it does not
  std::string without_room;          // the nodes whose disks cannot take a save
  std::string without_room_for_log;  // the nodes whose disks cannot take their append-only logs at their largest
  bool missing_have_logs = false;    // some missing slots also have append-only logs
  uint32_t unsealed_in_logs = 0;     // of the slots that wait for append-only logs
  std::optional<LogWait> logs;       // the slots without a complete copy
  std::map<MemberId, LoadingReport> loading;  // the nodes that read their files [loads-show-progress]
  std::set<std::string> busy_with_files;      // the names of those, and of the nodes that save
};

[[nodiscard]] StopStatus stop_status(const RingState& ring, const StartPlanner& planner);

}  // namespace chainring::coordinator
