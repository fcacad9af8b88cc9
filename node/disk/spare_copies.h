// Which of the copies in a node's directory stay, and which can go. These are called *spare*.
//
// **[old-logs-stay]** A node never removes a copy that may count, which is one whose seal lasts or whose writer a chain
// names. Any other copy is spare once all slots are served, and for a log, once each chain has a log that counts. The
// spare copy with the most slots stays until all chains are whole, unless its space is needed. If appendonly is not
// set, a node that finds its logs keeps the log on.
//
// **[lost-keys-stay]** A node keeps each copy that may have slots which restarted empty after it was written. A node
// that was down learns of the loss by comparing the cluster map with its map file. It cannot tell which slots were
// lost, so it keeps all copies that no longer count. The status names the node until they are moved away. They become
// spare, with a line in the log, when their space is needed, or when a later process keeps other copies for a later
// loss. A save for a seal that the process has written or loaded without a fault is not kept.
//
// **[superseded-logs-go]** All other spare copies go at once. During a start, a log is also spare when the node has
// loaded all its slots from copies that count. So crashes in a row do not fill the disk. If all logs of a chain are
// behind for lack of space, its newest member removes its old log first, and the others keep theirs until a log counts.
// The leader allows that only while another running member reports such a log, so the last one never goes.
//
// Thread-safety: pure functions.
#pragma once

#include "node/disk/inventory.h"

namespace chainring::node {

// Whether the chain has a running member, other than `except`, whose append-only log counts.
[[nodiscard]] bool chain_has_log(const ring::Table& table, const protocol::TableRange& range,
                                 MemberId except = kNoMember);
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
