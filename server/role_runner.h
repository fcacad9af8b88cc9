// Runs one role, or a node with a router inside, on an event loop. It knows roles only through the interface Process.
//
// **[inside-counts-once]** With a router inside, only the node exports the metrics of the process: its CPU time,
// memory, open files and TLS.
#pragma once

#include <functional>
#include <memory>

#include "base/log.h"
#include "base/random.h"
#include "base/settings/settings.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "server/role_command.h"
#include "session/client/role_facts.h"

namespace chainring::server {

// The arguments for creating a role. The referenced objects outlive the role.
struct RoleParts {
  Settings settings;
  Transport& transport;
  Random& random;
  Log& log;
  session::RoleFacts facts;
  std::function<std::function<void()>()> make_waker = {};  // io::Loop::waker()
};

using RoleFactory = std::function<Result<std::unique_ptr<Process>>(RoleParts parts)>;
using FactoryOf = RoleFactory (*)(Role role);

// Runs until the process has stopped, in order or because of a fault. A fault is written to the log and to standard
// error. Returns the exit status. REQUIRES: command.settings.validate().ok().
[[nodiscard]] int run_role(const RoleCommand& command, FactoryOf factory_of);

}  // namespace chainring::server
