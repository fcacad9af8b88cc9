// Carries out the steps of succession.h after a node has started, until its present workers have taken over from its
// former members [workers-take-over]. It asks the coordinators through one of the workers.
//
// The file NAME.workers in the node's directory has the greatest number of workers whose members may still have slots.
// So an interrupted takeover continues at the next start, with any number of workers.
//
// Thread-safety: none. What the constructor takes by reference outlives it.
#pragma once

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

  // Takes the next step if it is due. Blocks for a bounded time while the coordinators do not answer.
  void advance(Micros now);
  [[nodiscard]] Micros next_step() const { return next_step_; }  // kNever: the takeover is complete

 private:
  [[nodiscard]] Status step(const Address& worker);
  [[nodiscard]] Status start_former(const std::string& name);
  void remember(int workers);

  WorkerPool& pool_;
  const int workers_;
  Log& log_;
  int remembered_;
  NodeMembers members_;
  Micros next_step_ = 0;
  std::string trouble_;  // as it was logged last
};

}  // namespace chainring::cli
