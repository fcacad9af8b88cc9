// `chainring import`: writes the contents of RDB files, of append-only files or of a running server through a router,
// as a client would.
//
// While RDB files are imported, the key kImportProgressKey says which files these are, and how many of their keys are
// acknowledged. The next run on the same files goes on there. As that key is in the cluster, FLUSHALL also forgets the
// progress.
//
// **[import-newest-copy]** The directories of stopped nodes have no coordinator to say which copy counts, so each slot
// comes from its newest copy. Slot files are compared by their epochs, and logs by the time of keys up to which they
// have the slot. The logs of a crash are read up to a common cut [one-cut]. A damaged copy is skipped only if no slot
// then comes from a copy that is known to be older.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/find_cluster.h"
#include "console/command.h"
#include "transfer/key_selection.h"

namespace chainring::transfer {

struct ImportCommand : client::ClusterOptions {
  // Either `paths` or `from` is set.
  std::vector<std::string> paths;  // RDB files, append-only files or directories, or the directories of nodes
  std::optional<client::RedisEndpoint> from;  // a running server
  bool replace = false;                       // the cluster may have keys
  bool flush = false;                         // empty the cluster first
  KeySelection selection;                     // only with `paths`, and without `flush`
  std::optional<Millis> until;                // only with `paths`
  bool skip_unsupported = false;
  bool keep_config = false;  // do not apply the rules, settings and scripts of a backup
  bool cut_over = false;     // do not ask before the old server is closed
  bool scan = false;         // copy by SCAN and DUMP even if the server could be followed
};

[[nodiscard]] console::CommandParser define_import(console::CommandBuilder app);

}  // namespace chainring::transfer
