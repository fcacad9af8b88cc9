// What a node asks the cluster map before it removes a file [old-logs-stay].
//
// Thread-safety: pure functions.
#pragma once

#include "ring/table.h"

namespace chainring::node {

// Whether all members of some chain are gone, and no seal brings its slots back.
[[nodiscard]] bool has_lost_slots(const ring::Table& table);
// Whether no chain is changing, and each has as many members as it can have.
[[nodiscard]] bool all_chains_are_whole(const ring::Table& table);
// Whether each chain has a running member whose append-only log counts.
[[nodiscard]] bool all_chains_have_logs(const ring::Table& table);

}  // namespace chainring::node
