// `chainring node --workers N` and `chainring router --workers N`: the parent process, which serves no request itself.
// It starts the workers, restarts those that exit, and speaks for them to the service manager.
#pragma once

#include <string>
#include <vector>

#include "server/role_command.h"

namespace chainring::supervisor {

// Whether this process has to be a parent of workers. That is also so for a node with one worker that had several
// before, until it has taken over their slots and removed their files.
[[nodiscard]] bool needs_workers(const Settings& settings);

// Runs until all workers have exited, and returns the exit status. `arguments` is the command line without the
// program's name, which each worker gets too. REQUIRES: needs_workers(command.settings).
[[nodiscard]] int run_workers(const server::RoleCommand& command, const std::vector<std::string>& arguments);

}  // namespace chainring::supervisor
