// Carries out the steps of succession.h after a node has started, until its present workers have taken over from its
// former members [workers-take-over]. It asks the coordinators through one of the workers. A thread waits for their
// answers, so that the parent notices the exit of a worker at once in the meantime [early-failover].
//
// The file NAME.workers in the node's directory has the greatest number of workers whose members may still have slots.
// So an interrupted takeover continues at the next start, with any number of workers.
//
// Afterwards, the same thread removes the files of former members. It finds them by their names, so
// an interrupted removal also continues at the next start.
//
// Thread-safety: none. What the constructor takes by reference outlives it. The destructor waits for a request that is
// under way, whose time is limited.
#pragma once

#include <future>

#include "client/redis_client.h"
#include "supervisor/workers/succession.h"
#include "supervisor/workers/worker_pool.h"

namespace chainring::supervisor {

// The number in that file, or 0 if there is no such file.
[[nodiscard]] int remembered_workers(const Settings& node);

// The lock file that a parent shares with its workers. It stays in the node's directory for good.
[[nodiscard]] std::string workers_lock_name(std::string_view node);
// Whether the node has had workers, and their files are still in its directory.
[[nodiscard]] bool has_files_of_workers(const Settings& node);

class Takeover {
 public:
  // Updates the file. Call it before the `workers` present workers are started.
  Takeover(WorkerPool& pool, int workers, Log& log);

  // Takes the next step if it is due. Does not block.
  void advance(Micros now);
  [[nodiscard]] Micros next_step() const { return next_step_; }    // kNever: nothing is left to do
  [[nodiscard]] bool is_complete() const { return is_complete_; }  // files of former members may still be there

 private:
  struct Answer {
    client::StatusReport report;
    size_t files_removed = 0, files_left = 0;  // of former members
  };

  [[nodiscard]] static Result<Answer> change_and_report(const client::RedisEndpoint& worker,
                                                        const std::vector<client::RingChange>& changes);
  [[nodiscard]] static Result<Answer> remove_files(const client::RedisEndpoint& worker, const NodeMembers& members,
                                                   const std::string& directory);
  [[nodiscard]] Status ask(const Address& worker);
  [[nodiscard]] Status step(const Result<Answer>& answer);
  [[nodiscard]] Status start_former(const std::string& name);
  void remember(int workers);

  WorkerPool& pool_;
  const int workers_;
  Log& log_;
  int remembered_;
  NodeMembers members_;
  std::vector<client::RingChange> changes_;  // to be sent with the next request
  std::future<Result<Answer>> answer_;       // valid while a request is under way
  Micros next_step_ = 0;
  bool is_complete_ = false;
  std::string trouble_;  // as it was logged last
};

}  // namespace chainring::supervisor
