// Creates a coordinator for code that only runs it. Such code need not compile the headers of the coordinator's
// components.
//
// Thread-safety: none. The transport, the disks, the random numbers and the log are not owned and outlive the
// coordinator.
#pragma once

#include <memory>

#include "base/log.h"
#include "base/random.h"
#include "base/world/process.h"
#include "base/world/transport.h"
#include "raft/replica.h"
#include "session/client/role_facts.h"

namespace chainring::coordinator {

class CoordinatorProcess : public Process {
 public:
  // Takes a reading of node-count-file that began at this monotonic time. Call it right before a turn.
  virtual void on_count_file(const Result<std::string>& contents, Micros read_at) = 0;
};

// REQUIRES: settings.validate() was ok.
[[nodiscard]] std::unique_ptr<CoordinatorProcess> make_coordinator(Settings settings, Transport& transport,
                                                                   const raft::ReplicaDisks& disks, Random& random,
                                                                   Log& log, session::RoleFacts facts);

}  // namespace chainring::coordinator
