// Creates a router for code that only runs it. Such code need not compile the headers of the router's components.
//
// Thread-safety: none. The transport, the random numbers and the log are not owned and outlive the router.
#pragma once

#include <memory>

#include "base/log.h"
#include "base/random.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "session/client/role_facts.h"

namespace chainring::router {

// REQUIRES: settings.validate() was ok.
[[nodiscard]] std::unique_ptr<Process> make_router(Settings settings, Transport& transport, Random& random, Log& log,
                                                   session::RoleFacts facts);

}  // namespace chainring::router
