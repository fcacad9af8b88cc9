#include "server/config/machine.h"

#include <sched.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>

#include "base/settings/process_name.h"
#include "base/text.h"
#include "io/whole_file.h"
#include "protocol/command/words.h"

namespace chainring::server {
namespace {

// Each line is "number:controllers:path". The line of version 2 has no controllers.
std::string_view cgroup_path(std::string_view membership, std::string_view controller) {
  for (const std::string_view line : protocol::split_words(membership, '\n')) {
    const size_t first = line.find(':');
    const size_t second = first == std::string_view::npos ? first : line.find(':', first + 1);
    if (second == std::string_view::npos) continue;
    const std::string controllers = concat(',', line.substr(first + 1, second - first - 1), ',');
    if (controllers.find(concat(',', controller, ',')) != std::string::npos) return line.substr(second + 1);
  }
  return {};
}

// The lines of `file` in the process's cgroup and in those above it, where it exists. `top` is where the hierarchy
// of this controller is mounted. The controller is empty for version 2.
// A container often has its own cgroup mounted at the top, so that the folders of the path do not exist.
std::vector<std::string> cgroup_values(const std::string& top, std::string_view membership, std::string_view controller,
                                       std::string_view file) {
  std::vector<std::string> values;
  std::string_view path = cgroup_path(membership, controller);
  for (bool at_top = false; !at_top; path = path.substr(0, path.rfind('/'))) {
    at_top = !path.starts_with('/');
    const Result<std::string> text = io::read_file(concat(top, at_top ? "" : path, '/', file));
    if (!text) continue;
    for (const std::string_view line : protocol::split_words(*text, '\n')) values.emplace_back(line);
  }
  return values;
}

}  // namespace

SystemMemory find_system_memory(const std::string& root, std::string_view membership, int64_t machine_bytes) {
  SystemMemory memory{machine_bytes, false};
  const auto lower_to = [&](const std::vector<std::string>& lines, std::string_view label) {
    for (const std::string_view line : lines) {
      const int64_t limit = line.starts_with(label) ? parse_int(line.substr(label.size())).value_or(0) : 0;
      if (limit > 0 && limit < memory.bytes) memory = {limit, true};
    }
  };
  lower_to(cgroup_values(root, membership, "", "memory.max"), "");
  // Above this limit, the kernel slows a process down so much that it loses its lease.
  lower_to(cgroup_values(root, membership, "", "memory.high"), "");
  lower_to(cgroup_values(root + "/memory", membership, "memory", "memory.limit_in_bytes"), "");
  // This includes the cgroups above a container, whose folders it cannot see.
  lower_to(cgroup_values(root + "/memory", membership, "memory", "memory.stat"), "hierarchical_memory_limit ");
  return memory;
}

SystemMemory own_system_memory(const Settings& settings) {
  const Result<std::string> membership = io::read_file("/proc/self/cgroup");
  const SystemMemory found =
      find_system_memory(std::string(settings.text(Setting::cgroup_dir)), membership ? *membership : "",
                         ::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
  const int64_t stated = settings.number(Setting::memory_limit);
  return stated > 0 && stated <= found.bytes ? SystemMemory{stated, true} : found;
}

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
  const Result<std::string> membership = io::read_file("/proc/self/cgroup");
  const std::string root(settings.text(Setting::cgroup_dir));
  return std::clamp(find_core_count(root, membership ? *membership : "", cores) / sharers, 1, kWorkersMax);
}

std::string own_host_name() {
  utsname system{};
  return ::uname(&system) == 0 ? system.nodename : "";
}

std::string default_process_name() { return name_of_host(own_host_name()); }

// The hash is FNV-1a, which is the same in every build.
uint64_t own_machine_id() {
  const Result<std::string> boot_id = io::read_file("/proc/sys/kernel/random/boot_id");
  if (!boot_id || boot_id->empty()) return 0;
  uint64_t hash = 0xcbf29ce484222325;
  for (const char c : *boot_id) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return std::max<uint64_t>(hash, 1);
}

}  // namespace chainring::server
