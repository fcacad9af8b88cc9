// `chainring import --from`: follows running Redis or Valkey servers as a replica, and cuts over to the cluster.
//
// The cut-over closes the old servers for writes, replays their streams to the end, and writes the locks [cut-over].
// The commands that reopen the servers are printed before they are closed. If the cut-over fails, the import reopens
// them. If a server cannot be closed, the operator stops the writers instead [operator-cuts-over].
//
// Thread-safety: none. It blocks SIGINT and SIGTERM before it closes a server.
#pragma once

#include "transfer/import.h"
#include "transfer/import_target.h"
#include "transfer/source/source.h"

namespace chainring::transfer {

// The error for a cut-over that nobody can confirm.
[[nodiscard]] Status no_answer_possible();

// Returns false if a server does not accept the import as a replica. It has then printed why, and written nothing.
[[nodiscard]] Result<bool> follow_source(ImportTarget& target, Source& source, const ImportCommand& command);

}  // namespace chainring::transfer
