// The latest times for the steps of a node's graceful shutdown under stop-within [stop-in-time].
//
// A save is expected to take 1 s, plus the time for the uncompressed data at kSavedBytesPerSecond. A node that only has
// to sync its log expects 1 s. The pace is a constant, because a node normally saves only once, and an idle disk says
// little about the moment when all nodes save. The node repeats the estimate in every iteration, so slots that it has
// handed over leave more time for the others.
//
// The *spare time* runs from SIGTERM to save_by. It is at least a tenth of stop-within, because in most stops the node
// only needs a moment to leave its chains. leave_by is at most a quarter of the way through it. seal_by is 2 s before
// its end, or a quarter of it if that is less. exit_by is after nine tenths of stop-within. A node with nothing to save
// hands slots over until then.
//
// Thread-safety: plain values and pure functions.
#pragma once

#include <cstdint>

#include "base/settings/settings.h"
#include "base/time.h"

namespace chainring::node {

// The pace that a node expects of a save. It is less than half of what a small cloud disk writes.
inline constexpr uint64_t kSavedBytesPerSecond = 50'000'000;

// All times are kNever if stop-within is 0. Otherwise they ascend.
struct StopSchedule {
  Micros leave_by = kNever;  // the node asks the others to do without it
  Micros seal_by = kNever;   // it stops handing slots over, and asks the leader to seal the rest
  Micros save_by = kNever;   // it stops waiting for the leader, and makes its final save
  Micros exit_by = kNever;   // it closes the connections of its clients
};

// How long a save of so many bytes is expected to take. The workers of a node share one disk.
[[nodiscard]] Micros time_to_save(const Settings& settings, uint64_t bytes);

// Whether a save that takes so long ends before the deadline, if it begins as early as a schedule lets it.
[[nodiscard]] bool fits_stop_within(const Settings& settings, Micros save_takes);

// For a node that was asked to stop at `asked_at`. `save_takes` is 0 if it has nothing to save.
[[nodiscard]] StopSchedule schedule_stop(const Settings& settings, Micros asked_at, Micros save_takes);

}  // namespace chainring::node
