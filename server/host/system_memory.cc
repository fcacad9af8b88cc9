#include "server/host/system_memory.h"

#include <unistd.h>

#include <algorithm>

#include "base/text.h"
#include "server/host/system.h"

namespace chainring::server {
namespace {

// Each line is "number:controllers:path". The line of version 2 has no controllers.
std::string_view cgroup_path(std::string_view membership, std::string_view controller) {
  while (!membership.empty()) {
    const std::string_view line = membership.substr(0, membership.find('\n'));
    membership.remove_prefix(std::min(line.size() + 1, membership.size()));
    const size_t first = line.find(':');
    const size_t second = first == std::string_view::npos ? first : line.find(':', first + 1);
    if (second == std::string_view::npos) continue;
    const std::string controllers = concat(',', line.substr(first + 1, second - first - 1), ',');
    if (controllers.find(concat(',', controller, ',')) != std::string::npos) return line.substr(second + 1);
  }
  return {};
}

}  // namespace

// A container often has its own cgroup mounted at the top, so that the folders of the path do not exist.
std::vector<std::string> cgroup_values(const std::string& top, std::string_view membership, std::string_view controller,
                                       std::string_view file) {
  std::vector<std::string> values;
  std::string_view path = cgroup_path(membership, controller);
  for (bool at_top = false; !at_top; path = path.substr(0, path.rfind('/'))) {
    at_top = !path.starts_with('/');
    const Result<std::string> text = read_file(concat(top, at_top ? "" : path, '/', file));
    if (text) values.push_back(text->substr(0, text->find('\n')));
  }
  return values;
}

SystemMemory find_system_memory(const std::string& root, std::string_view membership, int64_t machine_bytes) {
  SystemMemory memory{machine_bytes, false};
  for (const auto& values : {cgroup_values(root, membership, "", "memory.max"),
                             cgroup_values(root + "/memory", membership, "memory", "memory.limit_in_bytes")}) {
    for (const std::string& value : values) {
      const int64_t limit = parse_int(value).value_or(0);
      if (limit > 0 && limit < memory.bytes) memory = {limit, true};
    }
  }
  return memory;
}

SystemMemory own_system_memory(const std::string& root) {
  const Result<std::string> membership = read_file("/proc/self/cgroup");
  return find_system_memory(root, membership ? *membership : "", ::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE));
}

}  // namespace chainring::server
