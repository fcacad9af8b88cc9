// `chainring up` for tests, on free ports and in its own directory.
#pragma once

#include <string>
#include <vector>

#include "tests/support/program.h"

namespace chainring {

// Whether all ports are free that a cluster of up to four nodes needs, when its router has this port.
[[nodiscard]] bool all_free(uint16_t port);
[[nodiscard]] std::string free_port();  // a port for which all_free() holds

[[nodiscard]] std::vector<std::string> up_arguments(const TempDirectory& directory, const std::string& port);
[[nodiscard]] bool until_ready(Program& up);

// The pid of one process of the cluster; 0 when it does not run.
[[nodiscard]] pid_t pid_of(const TempDirectory& directory, const std::string& name);
// Whether the process runs. A zombie does not.
[[nodiscard]] bool runs(pid_t pid);

}  // namespace chainring
