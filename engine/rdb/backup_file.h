// Decides whether a new backup may replace an old one [backup-kept]. Each backup begins with an AUX field that says
// where it comes from. The two files alone decide, so the rule holds after any restart and on any machine.
//
// That field, `chainring-origin`, holds the cluster's id, the version of the cluster map, and the version of the last
// loss. A new backup replaces a file only if both come from the same cluster, and the old one began after the last
// loss.
//
// Thread-safety: no shared state. keep_old_backup() blocks on the disk.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "base/world/disk.h"
#include "engine/rdb/rdb_file.h"

namespace chainring::engine {

// The cluster's table when the backup began.
struct BackupOrigin {
  uint64_t cluster_id = 0;
  TableVersion version = 0;
  TableVersion last_loss = 0;  // the version at which slots last lost their keys; 0: never
};

// REQUIRES: nothing else was written to `file` yet.
void write_origin(RdbFileWriter& file, const BackupOrigin& origin);

// Whether a file that begins with these bytes is a backup that Chainring has written.
[[nodiscard]] bool has_backup_origin(std::string head);

// Call it just before the complete backup `fresh` is renamed to `name`. It renames the file `name` if that may hold
// keys that the cluster has lost: it is an RDB file from before the last loss, from another cluster, or of unknown
// origin. "dump.rdb" becomes "dump.kept-N-WRITER.rdb", with a number N that is not in use. `writer` must differ between
// processes that share the directory. Returns the new name, or an empty string if the file may be replaced. The caller
// syncs the directory.
[[nodiscard]] Result<std::string> keep_old_backup(Disk& disk, std::string_view name, std::string_view fresh,
                                                  std::string_view writer);

// How the names of the kept backups of `name` begin: "dump.kept-" for "dump.rdb".
[[nodiscard]] std::string kept_backup_prefix(std::string_view name);

}  // namespace chainring::engine
