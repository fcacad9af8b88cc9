// `chainring import --from`: follows a running Redis or Valkey server as a replica, and cuts over to the cluster.
//
// The cut-over closes the old server for writes, replays its stream to the end, and writes the locks [cut-over]. The
// command that reopens the server is printed before it is closed. If the cut-over fails, the import reopens it.
//
// Thread-safety: none. It blocks SIGINT and SIGTERM from the cut-over on.
#pragma once

#include "cli/command_line.h"
#include "cli/transfer/import_target.h"

namespace chainring::cli {

[[nodiscard]] Status follow_server(ImportTarget& target, const RedisEndpoint& server, const ImportCommand& command);

}  // namespace chainring::cli
