// Which process runs which release, as the leader knows from the handshakes of its links.
//
// Thread-safety: none; it only reads the caller's values.
#pragma once

#include "coordinator/group/peers.h"
#include "coordinator/report/reports.h"

namespace chainring::coordinator {

// REQUIRES: group.ready().
[[nodiscard]] UpgradeReport upgrade_status(const ClusterVersion& version, const RingState& ring, const RaftGroup& group,
                                           const Peers& peers);

}  // namespace chainring::coordinator
