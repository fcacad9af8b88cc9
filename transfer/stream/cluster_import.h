// `chainring import --from` for a source that is a Chainring itself. It follows the stream, and cuts over as `chainring
// demote` does [switch-loses-nothing]. If the cut-over fails, the source takes writes again.
//
// Thread-safety: none. It blocks SIGINT and SIGTERM before it stops the source's writes.
#pragma once

#include "transfer/import.h"
#include "transfer/import_target.h"

namespace chainring::transfer {

// REQUIRES: `command.from` is set, and the cluster is empty unless `command.flush` is set.
[[nodiscard]] Status import_from_cluster(ImportTarget& target, const ImportCommand& command);

}  // namespace chainring::transfer
