#include "server/host/machine.h"

#include <sys/utsname.h>

#include <algorithm>

#include "base/settings/process_name.h"
#include "server/host/system.h"

namespace chainring::server {

std::string own_host_name() {
  utsname system{};
  return ::uname(&system) == 0 ? system.nodename : "";
}

std::string default_process_name() { return name_of_host(own_host_name()); }

// The hash is FNV-1a, which is the same in every build.
uint64_t own_machine_id() {
  const Result<std::string> boot_id = read_file("/proc/sys/kernel/random/boot_id");
  if (!boot_id || boot_id->empty()) return 0;
  uint64_t hash = 0xcbf29ce484222325;
  for (const char c : *boot_id) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return std::max<uint64_t>(hash, 1);
}

}  // namespace chainring::server
