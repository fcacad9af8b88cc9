// `chainring import`: writes the contents of RDB files, of append-only files or of a running server through a router,
// as a client would.
//
// While RDB files are imported, the key kImportProgressKey says which files these are, and how many of their keys are
// acknowledged. The next run on the same files goes on there. As that key is in the cluster, FLUSHALL also forgets the
// progress.
#pragma once

#include "cli/command_line.h"

namespace chainring::cli {

// Returns the exit status.
[[nodiscard]] int run_import(const ImportCommand& command);

}  // namespace chainring::cli
