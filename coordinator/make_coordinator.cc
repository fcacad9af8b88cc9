#include "coordinator/make_coordinator.h"

#include "coordinator/coordinator.h"

namespace chainring::coordinator {

std::unique_ptr<CoordinatorProcess> make_coordinator(Settings settings, Transport& transport,
                                                     const raft::ReplicaDisks& disks, Random& random, Log& log,
                                                     session::RoleFacts facts) {
  return std::make_unique<Coordinator>(std::move(settings), transport, disks, random, log, std::move(facts));
}

}  // namespace chainring::coordinator
