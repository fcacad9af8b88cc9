// The reply to RING STATUS, as text for people and as JSON for programs (docs/status.md has the schema).
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/metrics/latency.h"
#include "base/time.h"
#include "base/world/transport.h"
#include "coordinator/ring/change_meter.h"
#include "coordinator/ring/mover.h"
#include "coordinator/state/ring_state.h"
#include "coordinator/status/stop_status.h"

namespace chainring::coordinator {

struct CoordinatorStatus {
  std::string name;
  std::string host;
  uint16_t port = 0;
  std::string_view state;     // "leader", "follower", "learner", "catching up", "leaving", "unreachable"
  uint64_t applied = 0;       // last applied log index; of others: the last index that they acknowledged
  int64_t last_heard_ms = 0;  // ago; -1: never
  bool voter = true;
  // Where a process of this name runs that has another disk, and so is no member. No host: there is none.
  Address empty_at = {};
  std::optional<Millis> clock_ahead_ms = {};  // of the time of keys [head-expires]; nullopt: not known
};

struct RouterStatus {
  std::string name;
  std::string host;
  uint16_t port = 0;
  TableVersion version = 0;
  int64_t last_heard_ms = 0;
};

// How long a node takes to answer, over all routers.
struct NodeAnswers {
  protocol::AnswerTimes reads;
  protocol::AnswerTimes writes;
  LatencyHistogram all;
  void add(const protocol::NodeTimes& told);
};

// What RING STATUS reports besides the replicated state of the ring.
struct StatusFacts {
  std::string_view leader;
  uint64_t term = 0;
  std::vector<CoordinatorStatus> coordinators;
  std::vector<int64_t> lease_ms;  // lease left of each of ring.members(); 0: lapsed
  std::vector<bool> renewed;      // of the same: this leader has granted it a lease, which is only assumed before
  std::map<MemberId, protocol::NodeLoad> loads;  // of members that this leader has heard
  std::map<MemberId, NodeAnswers> times;         // of members that routers have asked of late
  std::vector<RouterStatus> routers;
  // Names of processes whose secrets are not those of the leader.
  std::set<std::string> other_password, other_peer_secret;
  uint64_t lock_count = 0;
  uint64_t locks_without_ttl = 0;
  uint64_t lock_waiters = 0;
  bool sees_redlock = false;  // see RedlockHint
  uint64_t lock_token = 0;
  std::vector<protocol::SharedSetting> settings;   // that clients have set for all processes [shared-settings]
  Millis pause_ms = 0;                             // what is left of CLIENT PAUSE
  std::vector<protocol::CrashReport> quarantined;  // one for each request that is refused [crash-once]
  StopStatus stop;
  Mover::Progress moves;
  Mover::Copied copied;   // since the moving began
  int64_t change_ms = 0;  // how long the change of the ring has been under way, as far as this leader has seen
  int64_t moving_ms = 0;  // the same without pauses
  std::optional<ChangeMeter::Totals> last_change;
  std::optional<int64_t> began_empty_ms;  // since this leader let lost slots begin again, empty
  uint32_t began_empty_slots = 0;
};

// Numbers of slots by state. A slot may count in several.
struct SlotCounts {
  uint32_t assigned = 0;  // have a chain, in force or intended
  uint32_t served = 0;    // nothing is intended, and the whole chain has leases
  uint32_t changing = 0;  // a change is under way
  uint32_t lost = 0;      // every member that held them is gone
  uint32_t standing = 0;  // not lost, but none of the members that hold them has a lease
  uint32_t short_of = 0;  // the chain has fewer members than copies
};
[[nodiscard]] SlotCounts count_slots(const RingState& ring, const std::vector<int64_t>& lease_ms);

// How long a change that has moved slots for `moving_ms` still takes at the same pace; -1: unknown, because no slot has
// moved yet. REQUIRES: left <= total.
[[nodiscard]] int64_t time_left_ms(uint32_t slots_total, uint32_t slots_left, int64_t moving_ms);

[[nodiscard]] std::string status_text(const RingState& ring, const StatusFacts& facts);
// The change of the ring alone: the reply to RING RESHARD, and "reshard" in the status.
[[nodiscard]] std::string reshard_json(const RingState& ring, const StatusFacts& facts);
// `compact`: with "runs" in the place of "ranges".
[[nodiscard]] std::string status_json(const RingState& ring, const StatusFacts& facts, bool compact = false);

}  // namespace chainring::coordinator
