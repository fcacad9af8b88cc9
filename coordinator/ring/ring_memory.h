// What a coordinator remembers of the ring beyond a term, outside the replicated state [state-of-a-term]. Everything
// else that a leader knows of the ring belongs into RingLeader, and ends with it.
//
// Volatile. Thread-safety: none; one owner. Times are monotonic.
#pragma once

#include "coordinator/group/environment.h"
#include "coordinator/health/exit_list.h"
#include "coordinator/health/lapse_judge.h"
#include "coordinator/health/sick_hosts.h"
#include "coordinator/ring/change_meter.h"
#include "coordinator/ring/node_count.h"
#include "coordinator/ring/orderly_stop.h"
#include "coordinator/ring/rules_check.h"
#include "coordinator/ring/seal_planner.h"

namespace chainring::coordinator {

struct RingMemory {
  // Call it for every new cluster map, before RingLeader::table_changed().
  void follow(const RingState& ring, Micros now);
  // The count file has been read, beginning at this time. A changed count is logged.
  void note_count_file(const Environment& env, const Result<std::string>& contents, Micros read_at);

  // A follower learns these too, and nobody repeats them for a new leader.
  ExitList exits;
  NodeCount count;
  Micros count_read_at = kNever;

  // Elections must not restart these waits, or frequent elections would keep them from ending or from growing.
  ChangeTimer change_timer;
  OrderlyStop orderly_stop;
  NodeEndings node_endings;
  SeenRulesChange rules_change;
  LapseJudge::Handovers handovers;
  SickHosts::History sickness;

  // These are shown to operators.
  uint64_t leaderships = 0;
  uint64_t lease_grants = 0;
};

}  // namespace chainring::coordinator
