// A child process that is started again after it has exited, with a delay that doubles while it keeps failing.
// `chainring up` and the parent of workers both supervise their children with this class.
//
// Thread-safety: none; used only on the thread that starts the child. The destructor does not end the child.
#pragma once

#include <optional>

#include "base/time.h"
#include "cli/host/child.h"

namespace chainring::cli {

struct RestartPolicy {
  Micros first_delay;
  Micros longest_delay;
  Micros stable_after;  // a child that ran this long restarts after the first delay again
};

class SupervisedChild {
 public:
  explicit SupervisedChild(const RestartPolicy& policy) : policy_(policy) {}

  // REQUIRES: !runs().
  [[nodiscard]] Status start(const ChildCommand& command, Micros now);
  // Returns how the child has exited, once. Does not block.
  [[nodiscard]] std::optional<ChildExit> poll();
  // Kills the child, and waits until it has exited. Does nothing if it does not run.
  void kill();
  // Does nothing if the child does not run. SIGKILL and SIGCONT cannot be forwarded, so they go to the child's process
  // group if it has one, and reach its workers too.
  void signal(int number) const;

  // Call it after an exit or a failed start. Returns the delay after which restart_at() is reached.
  Micros schedule_restart(Micros now);
  void cancel_restart() { restart_at_ = kNever; }
  [[nodiscard]] Micros restart_at() const { return restart_at_; }  // kNever: none is scheduled
  // How many restarts were scheduled since the child last ran for RestartPolicy::stable_after.
  [[nodiscard]] int restarts_in_a_row() const { return restarts_in_a_row_; }

  // These describe the child as of the last call that noticed an exit.
  [[nodiscard]] bool runs() const { return pid_ != 0; }
  [[nodiscard]] pid_t pid() const { return pid_; }  // 0: it does not run
  // The last exit, if the child does not run, and failed or was killed.
  [[nodiscard]] std::optional<ChildExit> failure() const;

 private:
  void note_exit(const ChildExit& exit);

  RestartPolicy policy_;
  pid_t pid_ = 0;
  bool has_own_group_ = false;
  std::optional<ChildExit> last_exit_;
  Micros started_at_ = kNever;  // kNever: it has not run since the last schedule_restart()
  Micros restart_delay_ = 0;
  Micros restart_at_ = kNever;
  int restarts_in_a_row_ = 0;
};

}  // namespace chainring::cli
