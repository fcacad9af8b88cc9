// The file NODE-CLUSTER-LOSS.kept, which names the files that stay after a loss, one in a line [lost-keys-stay].
//
// Thread-safety: none. Both functions run on the fiber, and may throw engine::GivenUp.
#pragma once

#include "node/disk/disk_fiber.h"
#include "node/disk/inventory.h"

namespace chainring::node {

// Marks the copies that an earlier process has kept, and notes the last loss that it knew.
void read_kept_list(DiskFiber& fiber, const NodeView& view, Inventory& inventory);
// Forgets the kept files that an operator has moved away, and leaves only the list of the last loss. It makes itself
// due again in a second while files are kept, so a failed write is repeated.
void revise_kept_list(DiskFiber& fiber, const NodeView& view, Inventory& inventory);

}  // namespace chainring::node
