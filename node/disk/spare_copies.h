// Which of the copies in a node's directory stay, and which can go [old-logs-stay, superseded-logs-go, lost-keys-stay].
//
// Thread-safety: pure functions.
#pragma once

#include "node/disk/inventory.h"

namespace chainring::node {

// Whether each chain has a running member whose append-only log counts.
[[nodiscard]] bool all_chains_have_logs(const ring::Table& table);

// Whether the node has copies that will make room in time.
[[nodiscard]] bool has_passing_copies(const Inventory& inventory, const DiskSituation& situation);
[[nodiscard]] std::vector<CopyName> needless_copies(const Inventory& inventory, const DiskSituation& situation);
// Whether a survey of the logs may change which copies are needless.
[[nodiscard]] bool removal_needs_survey(const Inventory& inventory, const DiskSituation& situation);

// Marks the copies to keep if the cluster map has a loss that is news. `has_skipped`: the node has not applied the map
// before this one. Returns the copies that were kept for an earlier loss, and are given up now.
[[nodiscard]] std::vector<CopyName> keep_after_loss(Inventory& inventory, const DiskSituation& situation,
                                                    bool has_skipped);

}  // namespace chainring::node
