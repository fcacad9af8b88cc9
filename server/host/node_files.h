// Finds the files that a node and its workers have written in its directory. Thread-safety: safe; the calls block.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/settings/settings.h"

namespace chainring::server {

struct NodeFile {
  enum class Kind : uint8_t { unfinished, slots, log, map };
  Kind kind = Kind::unfinished;
  uint64_t number = 0;  // within a log
  std::string member;   // the node itself, or one of its workers
  std::string cluster;  // as many leading digits of the cluster's id as the name reveals
  std::string name;
};

// The files are in the order in which they may be removed. The rest of a log then never looks like an earlier state of
// that log, and no log is left without its cluster map.
[[nodiscard]] Result<std::vector<NodeFile>> list_node_files(const std::string& directory, std::string_view node);

// Whether the directory has append-only logs of the node or its workers. It is also true if the disk fails to answer.
[[nodiscard]] bool may_have_logs(const std::string& directory, std::string_view node);

// Call it at a start that has found logs. It switches appendonly on, unless that is among the `given` settings
// [old-logs-stay]. Returns a warning for the operator, or nothing if appendonly was on already.
[[nodiscard]] std::string keep_log_on(Settings& settings, const std::set<Setting>& given);
// The same for a process that may be a node, and that has not looked for logs yet. It warns only if the logs will
// be deleted, because appendonly is not set in a cluster that has them by default [log-by-default].
void keep_own_log_on(Settings& settings, const std::set<Setting>& given, Log& log);

}  // namespace chainring::server
