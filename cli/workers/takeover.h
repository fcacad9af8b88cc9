// Carries out the steps of succession.h after a node has started, until its present workers have taken over from its
// former members [workers-take-over]. It asks the coordinators through one of the workers. A thread waits for their
// answers, so that the parent notices the exit of a worker at once in the meantime [early-failover].
//
// The file NAME.workers in the node's directory has the greatest number of workers whose members may still have slots.
// So an interrupted takeover continues at the next start, with any number of workers.
//
// Thread-safety: none. What the constructor takes by reference outlives it. The destructor waits for a request that is
// under way, whose time is limited.
#pragma once

#include <future>

#include "cli/cluster/redis_client.h"
#include "cli/workers/succession.h"
#include "cli/workers/worker_pool.h"

namespace chainring::cli {

// The number in that file, or 0 if there is no such file.
[[nodiscard]] int remembered_workers(const Settings& node);

class Takeover {
 public:
  // Updates the file. Call it before the `workers` present workers are started.
  Takeover(WorkerPool& pool, int workers, Log& log);

  // Takes the next step if it is due. Does not block.
  void advance(Micros now);
  [[nodiscard]] Micros next_step() const { return next_step_; }  // kNever: the takeover is complete

 private:
  [[nodiscard]] Status ask(const Address& worker);
  [[nodiscard]] Status step(const Result<StatusReport>& report);
  [[nodiscard]] Status start_former(const std::string& name);
  void remember(int workers);

  WorkerPool& pool_;
  const int workers_;
  Log& log_;
  int remembered_;
  NodeMembers members_;
  std::vector<RingChange> changes_;           // to be sent with the next request
  std::future<Result<StatusReport>> answer_;  // valid while a request is under way
  Micros next_step_ = 0;
  std::string trouble_;  // as it was logged last
};

}  // namespace chainring::cli
