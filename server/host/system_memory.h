// Finds out how much memory the system lets this process use. Thread-safety: safe.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/settings/memory_budget.h"

namespace chainring::server {

// The first line of `file` in the process's cgroup and in those above it, where it exists. `top` is where the hierarchy
// of this controller is mounted. The controller is empty for version 2.
[[nodiscard]] std::vector<std::string> cgroup_values(const std::string& top, std::string_view membership,
                                                     std::string_view controller, std::string_view file);

// The lowest limit of the process's cgroup and of those above it, in version 1 or 2, or `machine_bytes` if that is
// less. `root` is where cgroups are mounted, and `membership` is the text of /proc/self/cgroup. Files that are missing
// or malformed set no limit.
[[nodiscard]] SystemMemory find_system_memory(const std::string& root, std::string_view membership,
                                              int64_t machine_bytes);

// The same for this process on this machine.
[[nodiscard]] SystemMemory own_system_memory(const std::string& root);

}  // namespace chainring::server
