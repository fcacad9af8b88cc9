// Turns members into the input of ring::target_table, and tells which of them are workers of one node [copies-apart].
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <map>
#include <vector>

#include "coordinator/state/ring_state.h"
#include "ring/placement.h"

namespace chainring::coordinator {

// How many workers the node of each member has, as the member's heartbeats say.
using WorkerCounts = std::map<MemberId, uint32_t>;

// All members that are not gone, by ascending id. A member without a count is taken for a worker if its name and host
// suggest it, unless the target has two members of that node in one chain, or there is no target yet.
[[nodiscard]] std::vector<ring::Candidate> all_candidates(const RingState& ring, const WorkerCounts& counts);
// Those of them that get slots after all requests so far.
[[nodiscard]] std::vector<ring::Candidate> placed_candidates(const RingState& ring, const WorkerCounts& counts = {});

// Whether two members of the chain are known to be workers of one node.
[[nodiscard]] bool shares_node(const RingState& ring, const WorkerCounts& counts, const ring::Chain& chain);
// How many members of the chain are on a host that an earlier one is on, too.
[[nodiscard]] size_t shared_hosts(const RingState& ring, const ring::Chain& chain);

// By slot: the members that hold it, or that will begin it.
[[nodiscard]] std::vector<ring::Chain> chains_in_force(const RingState& ring);

}  // namespace chainring::coordinator
