// A child process that is started again after it has exited, with a delay that doubles while it keeps failing.
//
// Thread-safety: none; used only on the thread that starts the child. The destructor does not end the child.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "base/ids.h"
#include "base/settings/settings.h"
#include "base/time.h"
#include "supervisor/child.h"

namespace chainring::supervisor {

struct RestartPolicy {
  Micros first_delay;
  Micros longest_delay;
  Micros stable_after;  // a child that ran this long restarts after the first delay again
};

class SupervisedChild {
 public:
  SupervisedChild(const RestartPolicy& policy, Role role, std::string name)
      : policy_(policy), role_(role), name_(std::move(name)) {}

  [[nodiscard]] Role role() const { return role_; }
  [[nodiscard]] const std::string& name() const { return name_; }
  // Of a node's last process. If that has workers, no member has this incarnation.
  [[nodiscard]] Incarnation incarnation() const { return incarnation_; }

  // REQUIRES: !runs().
  [[nodiscard]] Status start(ChildCommand command, Micros now);
  // Returns how the child has exited, once. Does not block.
  [[nodiscard]] std::optional<ChildExit> poll();
  // Kills the child, and waits until it has exited. Does nothing if it does not run.
  void kill();
  // Does nothing if the child does not run. SIGKILL and SIGCONT cannot be forwarded, so they go to the child's process
  // group if it has one, and reach its workers too.
  void signal(int number) const;

  // Asks the child for a graceful shutdown, and cancels its restart.
  void retire();
  [[nodiscard]] bool is_retired() const { return is_retired_; }

  // Call it after an exit or a failed start. Returns the delay after which restart_at() is reached.
  Micros schedule_restart(Micros now);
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
  Role role_;
  std::string name_;
  Incarnation incarnation_ = 0;
  bool is_retired_ = false;
  pid_t pid_ = 0;
  bool has_own_group_ = false;
  std::optional<ChildExit> last_exit_;
  Micros started_at_ = kNever;  // kNever: it has not run since the last schedule_restart()
  Micros restart_delay_ = 0;
  Micros restart_at_ = kNever;
  int restarts_in_a_row_ = 0;
};

}  // namespace chainring::supervisor
