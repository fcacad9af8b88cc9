// Decides how a node that was started with another number of workers takes over from its earlier members.
//
// **[workers-take-over]** A change of the number of workers loses no key. Slots and saved files belong to the name of a
// member. So the parent starts every former member that a chain still contains beside the present workers, and asks for
// a resharding that replaces it. It removes that member's files once all slots have all their copies, and a log that
// counts if nodes write logs.
//
// Thread-safety: value types and pure functions.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "client/ring_change.h"
#include "server/host/node_files.h"

namespace chainring::supervisor {

struct NodeMembers {
  std::string node;
  std::vector<std::string> present;  // the names of its workers
  std::vector<std::string> former;   // the names that it may have used before
  std::set<std::string> started;     // those of `former` that the parent runs
};

// The members of a node that has `workers` now, and has had at most `most_before`. Any node may have run as a single
// process before.
[[nodiscard]] NodeMembers node_members(const std::string& node, int workers, int most_before);

struct SuccessionStep {
  std::vector<std::string> start, stop;     // former members
  std::vector<client::RingChange> changes;  // to be sent in this order; each needs those before it
  bool is_complete = false;                 // the present workers have the node's place, if it has one, and nobody else
};
[[nodiscard]] SuccessionStep succession_step(const NodeMembers& members, const client::StatusReport& report);

// Whether the file is of a former member in the cluster of this report, and no chain or process uses that member's name
// [workers-take-over]. No file is, if slots have restarted empty since the present workers registered.
[[nodiscard]] bool is_left_over(const server::NodeFile& file, const NodeMembers& members,
                                const client::StatusReport& report);
// Whether the cluster is so healthy that it cannot need such files. A node asks the same before it removes the logs of
// its earlier processes [old-logs-stay].
[[nodiscard]] bool can_spare_files(const client::StatusReport& report);

}  // namespace chainring::supervisor
