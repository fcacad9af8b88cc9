// Runs a command in a process group of its own, and kills that group at a deadline [run-kills-first].
//
// A second child, the watchdog, keeps the deadline. So the group also dies in time while this process is blocked or
// stopped, and it dies at once when this process is killed. Processes that leave the group are out of reach.
//
// Thread-safety: none. A program starts at most one Job, on its only thread. Times are those of io::read_mono().
#pragma once

#include <sys/types.h>

#include <csignal>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "io/fd.h"

namespace chainring::cli {

class Job {
 public:
  struct End {
    int status;        // as a shell reports it: 128 + the signal, 126 if it cannot be run, 127 if it is not found
    bool by_deadline;  // the watchdog has killed the group
  };

  // The command inherits the environment and the standard streams. From then on, signals that ask this process to end
  // are blocked, and wait() forwards them. REQUIRES: `command` is not empty.
  [[nodiscard]] static Result<Job> start(const std::vector<std::string>& command, Micros deadline);

  void set_deadline(Micros deadline);
  // Waits until `until` at most, and may return earlier. Returns whether the command has ended.
  [[nodiscard]] bool wait(Micros until);
  // Kills all that is left of the group, and waits for the command. REQUIRES: it is the last call.
  [[nodiscard]] End finish();

 private:
  Job() = default;
  [[nodiscard]] bool has_ended() const;
  void continue_if_stopped();

  sigset_t signals_{};
  pid_t command_ = 0;  // also the id of the group
  pid_t watchdog_ = 0;
  io::Fd to_watchdog_;
  io::Fd terminal_;  // open when the command has been given the terminal
};

}  // namespace chainring::cli
