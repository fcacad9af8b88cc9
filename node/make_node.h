// Creates a node for code that only runs it. Such code need not compile the headers of the node's components.
//
// Thread-safety: none. The transport, the random numbers and the log are not owned and outlive the node.
#pragma once

#include <memory>

#include "base/log.h"
#include "base/random.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "session/client/role_facts.h"
#include "session/sender/local_node.h"

namespace chainring::node {

class NodeProcess : public Process, public session::LocalNode {};

// REQUIRES: settings.validate() was ok.
[[nodiscard]] std::unique_ptr<NodeProcess> make_node(Settings settings, Transport& transport, Random& random, Log& log,
                                                     session::RoleFacts facts);

}  // namespace chainring::node
