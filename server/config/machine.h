// The machine or container that this process runs in: its identity, its memory and its cores. Thread-safety: safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/settings/memory_budget.h"
#include "base/settings/settings.h"

namespace chainring::server {

// Empty if the system does not tell it.
[[nodiscard]] std::string own_host_name();

// The name of a process that was given none: name_of_host() of the host name.
[[nodiscard]] std::string default_process_name();

// A number that is equal for all processes under one running kernel, also in different containers. It is 0 if the
// system does not tell it.
[[nodiscard]] uint64_t own_machine_id();

// The lowest limit of the process's cgroup and of those above it, in version 1 or 2, or `machine_bytes` if that is
// less. `root` is where cgroups are mounted, and `membership` is the text of /proc/self/cgroup. Files that are missing
// or malformed set no limit.
[[nodiscard]] SystemMemory find_system_memory(const std::string& root, std::string_view membership,
                                              int64_t machine_bytes);

// The same for this process on this machine. The setting memory-limit counts like the limit of one more cgroup.
[[nodiscard]] SystemMemory own_system_memory(const Settings& settings);

// `cores`, or the lowest CPU quota (cpu.max, rounded up) of the process's cgroup and of those above it if that is less.
// `root` is where cgroups of version 2 are mounted, and `membership` is the text of /proc/self/cgroup. Files that are
// missing or malformed set no limit.
[[nodiscard]] int find_core_count(const std::string& root, std::string_view membership, int cores);

// The setting `workers` as a number from 1 to kWorkersMax. `auto` divides the cores of this process, by its affinity
// mask and its cgroup, among so many `sharers`. REQUIRES: sharers > 0.
[[nodiscard]] int worker_count(const Settings& settings, int sharers = 1);

}  // namespace chainring::server
