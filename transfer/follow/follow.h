// `chainring import --from`: follows running Redis or Valkey servers as a replica, and cuts over to the cluster.
//
// The import works in rounds. Each round asks the server for its offset, and applies the stream up to there. The
// cut-over is one more round, so the import counts as caught up when a round has taken at most 250 ms. It accepts a
// round of up to 2 s if that was no shorter than the one before it, because waiting longer would not shorten the pause.
//
// The operator confirms the cut-over at a prompt, or has given --cut-over. The commands that reopen the servers are
// printed before they are closed. If the cut-over fails, the import reopens them [cut-over].
//
// **[operator-cuts-over]** If the import cannot close a server, the operator stops the writers. The import reports
// success only after the stream has had no write for a second, apart from deletions.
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
