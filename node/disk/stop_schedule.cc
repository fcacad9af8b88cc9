#include "node/disk/stop_schedule.h"

#include <algorithm>

#include "base/settings/stop_deadline.h"

namespace chainring::node {
namespace {

// A seal takes a heartbeat, a barrier and two Raft entries. This time also allows for an election.
constexpr Micros kSealTakesMax = 2 * kMicrosPerSecond;
// Even without keys, a save syncs up to 64 files.
constexpr Micros kEmptySaveTakes = kMicrosPerSecond;

}  // namespace

Micros time_to_save(const Settings& settings, uint64_t bytes) {
  constexpr uint64_t kBytesPerMicro = kSavedBytesPerSecond / kMicrosPerSecond;
  return kEmptySaveTakes +
         static_cast<Micros>(bytes / kBytesPerMicro) * std::max<int64_t>(1, settings.number(Setting::workers));
}

bool fits_stop_within(const Settings& settings, Micros save_takes) {
  return stop_margin(settings) + save_takes <= stop_deadline(settings, 0);
}

// However much data there is, the leader gets a moment. In most stops the other members keep the slots, so the node has
// nothing to save, and a final save would pause their chains for a lease.
StopSchedule schedule_stop(const Settings& settings, Micros asked_at, Micros save_takes) {
  const Micros exit_by = stop_deadline(settings, asked_at);
  if (exit_by == kNever) return {};
  const Micros spare = std::max(stop_margin(settings), exit_by - asked_at - save_takes);
  const Micros save_by = asked_at + spare;
  const Micros seal_takes = save_takes == 0 ? 0 : std::min(kSealTakesMax, spare / 4);
  return {.leave_by = asked_at + spare / 4, .seal_by = save_by - seal_takes, .save_by = save_by, .exit_by = exit_by};
}

}  // namespace chainring::node
