// Derives the steps by which Raft's configuration follows the roster ([cluster-identity]; docs/design/coordinators.md).
//
// An operator's command changes the roster, which is replicated and names the coordinators that join and leave. Every
// leader derives the next step from the roster and Raft's configuration alone, so a new leader continues where the last
// one stopped. A joining coordinator first follows as a learner. When it has caught up, the coordinator that it
// replaces is removed, and only then it gets a vote. So the group never depends on an empty disk, and a dead disk is
// not counted beside its successor.
//
// **[readmit-one]** The leader readmits a coordinator only if all of these hold. The status names one that does not.
//   - The roster lists the name, the process has proved the peer secret, and this leader has not heard the listed
//     coordinator for kReadmitAfter.
//   - The directory of the new process has never held an entry of a Raft log.
//   - No other change of the group is in progress or waiting, and no operator is removing the name.
//   - All other coordinators answer, have nearly all of the log, and are a majority of the group.
//
// Pure. Thread-safety: functions over the caller's values.
#pragma once

#include <functional>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "coordinator/state/roster.h"
#include "raft/types.h"

namespace chainring::coordinator {

// The group as its leader sees it.
struct GroupView {
  const Roster& roster;
  const raft::Configuration& configuration;
  bool settled = false;                           // the configuration is committed
  raft::ServerId leader = raft::kNobody;          // this coordinator
  std::function<bool(raft::ServerId)> caught_up;  // whether another coordinator answers and has nearly all of the log
};

struct GroupStep {
  enum class Kind {
    none,       // the configuration matches the roster, or the next step has to wait
    hand_over,  // leadership, to `server`
    configure,  // Raft: `configuration`
    record,     // the replicated list: `roster`
  };
  Kind kind = Kind::none;
  raft::ServerId server = raft::kNobody;  // the server that the step concerns
  raft::Configuration configuration = {};
  Roster roster = {};
};

[[nodiscard]] GroupStep next_step(const GroupView& view);

// Whether the configuration matches the roster.
[[nodiscard]] bool at_rest(const GroupView& view);

// Whether a coordinator with this name could be added now, without regard to its disk.
[[nodiscard]] Status check_add(const GroupView& view, std::string_view name);

// The roster with `wanted` as a joining coordinator. When the name is known with another disk, the old disk is removed,
// since it is lost. Returns the same roster when the coordinator is in it already. The error tells the operator why it
// cannot be added.
[[nodiscard]] Result<Roster> add_to(const GroupView& view, const ListedCoordinator& wanted);

// A coordinator whose disk the roster does not have.
struct Returner {
  std::string_view name;
  bool is_blank = false;         // its directory has never held a log
  Micros holder_silent_for = 0;  // how long this leader has not heard the listed coordinator of that name
  size_t newcomers = 0;          // blank processes for which is_newcomer() holds, perhaps including this one
};
// Whether the roster has never had this name, as far as it remembers.
[[nodiscard]] bool is_newcomer(const Roster& roster, std::string_view name);
// A coordinator that merely restarts, or that reconnects, is heard again within this time.
inline constexpr Micros kReadmitAfter = 5 * kMicrosPerSecond;

// Whether the leader may add it without an operator [readmit-one]. The error says why not, as a clause. Its text does
// not change with time alone.
[[nodiscard]] Status check_readmission(const GroupView& view, const Returner& returner);

// The roster with the coordinators of that name marked as leaving. Refused when the others would not have a live
// majority.
[[nodiscard]] Result<Roster> remove_from(const GroupView& view, std::string_view name);

}  // namespace chainring::coordinator
