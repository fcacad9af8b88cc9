// The latest times for the steps of a node's graceful shutdown under stop-within [stop-in-time].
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
