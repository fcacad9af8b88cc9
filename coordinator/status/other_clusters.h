// Names the data of other clusters that nodes have, and the way to it [data-never-hidden].
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <map>
#include <string>

#include "coordinator/report/findings.h"
#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

class Peers;

struct OtherCluster {
  protocol::ClusterFiles files;  // each flag is set if any node has set it; no directory if theirs differ
  std::map<std::string, std::string> in_memory, on_disk;  // "host:port" by the name of each node
  bool needs_new_coordinators = false;                    // these cannot replace their cluster by it
};
using OtherClusters = std::map<uint64_t, OtherCluster>;  // by ClusterFiles::prefix_of()

// Leaves out the clusters whose files have no keys, unless a node still runs in them.
[[nodiscard]] OtherClusters other_clusters(const RingState& ring, const Peers& peers);

void find_other_clusters(const RingState& ring, const OtherClusters& others, Findings& found);

}  // namespace chainring::coordinator
