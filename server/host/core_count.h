// Finds out how many cores the system lets this process use. Thread-safety: safe.
#pragma once

#include <string>
#include <string_view>

#include "base/settings/settings.h"

namespace chainring::server {

// `cores`, or the lowest CPU quota (cpu.max, rounded up) of the process's cgroup and of those above it if that is less.
// `root` is where cgroups of version 2 are mounted, and `membership` is the text of /proc/self/cgroup. Files that are
// missing or malformed set no limit.
[[nodiscard]] int find_core_count(const std::string& root, std::string_view membership, int cores);

// The setting `workers` as a number from 1 to kWorkersMax. `auto` divides the cores of this process, by its affinity
// mask and its cgroup, among so many `sharers`. REQUIRES: sharers > 0.
[[nodiscard]] int worker_count(const Settings& settings, int sharers = 1);

}  // namespace chainring::server
