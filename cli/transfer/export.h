// `chainring export`: keeps what a router answers to SYNC as a file, which gets its name when it is whole and synced.
// The name "-" means standard output.
#pragma once

#include <string>
#include "cli/cluster/find_cluster.h"
#include "cli/console/command.h"
#include "engine/rdb/rdb_format.h"

namespace chainring::cli {

struct ExportCommand : ClusterOptions {
  std::string file;    // "-" for standard output
  bool still = false;  // writes pause meanwhile
  engine::RdbVersion format;
};

// Returns the exit status.
[[nodiscard]] int run_export(const ExportCommand& command);

[[nodiscard]] CommandParser define_export(CommandBuilder app);

}  // namespace chainring::cli
