// Replays append-only files in this process, and gives the result as an RDB file [import-selects].
//
// A command may read keys that a selection leaves out, and a replay in the cluster would hold expiry for all its
// applications. So a selection is taken from that file.
//
// Thread-safety: none; the call blocks. Memory: all keys of the files.
#pragma once

#include "transfer/import_plan.h"

namespace chainring::transfer {

// It ignores the selections of the plan's files, and leaves functions out. Of `checks` it uses the time,
// `skip_unsupported` and the callbacks.
[[nodiscard]] Result<InputFile> replay_locally(const ImportPlan& plan, const ImportChecks& checks);

}  // namespace chainring::transfer
