#include "server/host/core_count.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>

#include "base/text.h"
#include "server/host/system.h"
#include "server/host/system_memory.h"

namespace chainring::server {

// The file has "quota period" in microseconds, or "max period".
int find_core_count(const std::string& root, std::string_view membership, int cores) {
  for (const std::string& line : cgroup_values(root, membership, "", "cpu.max")) {
    const size_t space = line.find(' ');
    if (space == std::string::npos) continue;
    const int64_t quota = parse_int(line.substr(0, space)).value_or(0);
    const int64_t period = parse_int(line.substr(space + 1)).value_or(0);
    if (quota > 0 && period > 0) cores = static_cast<int>(std::min<int64_t>(cores, (quota - 1) / period + 1));
  }
  return cores;
}

int worker_count(const Settings& settings, int sharers) {
  if (const int64_t given = settings.number(Setting::workers); given != 0) return static_cast<int>(given);
  cpu_set_t allowed;
  const int cores = ::sched_getaffinity(0, sizeof allowed, &allowed) == 0
                        ? CPU_COUNT(&allowed)
                        : static_cast<int>(::sysconf(_SC_NPROCESSORS_ONLN));
  const Result<std::string> membership = read_file("/proc/self/cgroup");
  const std::string root(settings.text(Setting::cgroup_dir));
  return std::clamp(find_core_count(root, membership ? *membership : "", cores) / sharers, 1, kWorkersMax);
}

}  // namespace chainring::server
