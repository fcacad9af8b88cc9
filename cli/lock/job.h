// Runs a job, which is a command with all its descendants, and ends it before its lease does.
//
// The calling process is the wrapper. It renews the lease, and may block while it does. Its child, the watchdog, starts
// the command and enforces the deadline. Both are child subreapers, so either one finds the whole job when the other is
// killed. The command stays in the wrapper's process group, so the terminal and the shell treat them as one job.
//
// The watchdog has a session of its own, so signals for that group do not reach it. A timer sends SIGCONT to a stopped
// watchdog, and the kernel sends SIGCONT to the wrapper when the watchdog's socket closes. A second thread of the
// watchdog renews the lock while job control has suspended the wrapper, and while a descendant cannot be signalled. The
// thread that enforces the deadline never waits for the network.
//
// **[run-kills-first]** `chainring lock run` kills every descendant of its command a tenth of the TTL before the lock
// can expire, and at least 100 ms before. SIGTERM comes another tenth earlier. The lock is released only when no
// descendant is left. This holds if the wrapper or the watchdog is killed, and if either or both get SIGSTOP. If a
// descendant cannot be signalled, the lock is renewed until it exits, as long as the cluster answers.
//
// Thread-safety: none. A program runs at most one job, on its only thread. Times are those of io::read_mono().
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/lock/lease.h"

namespace chainring::cli {

inline constexpr int kSignalStatusBase = 128;  // a shell adds this to the signal that has killed a command

struct Job {
  // Takes the current lease and returns the next one, or nullopt if the lock is gone. An error leads to a retry.
  using Renew = std::function<Result<std::optional<Lease>>(const Lease&)>;

  std::vector<std::string> command;
  Lease lease;
  // How long leftover processes may run after the command has exited, and the longest time from SIGTERM to SIGKILL.
  Micros grace;
  Renew renew;
  Renew renew_in_watchdog;  // runs in a forked process, so it must share no connection with `renew`
};

struct JobEnd {
  enum class Cause { finished, leftovers_terminated, not_renewed, lock_gone, watchdog_killed };
  Cause cause;
  int status;        // as a shell reports it: 128 + the signal, 126 if it cannot be run, 127 if it is not found
  bool interrupted;  // Ctrl-C has ended the command
  Lease lease;       // the latest one
};

// Returns when no process of the job is left, even if one of them cannot be signalled. The command inherits the
// environment and the open files. SIGINT, SIGTERM, SIGHUP and SIGQUIT are forwarded to the job, and stay blocked
// afterwards. REQUIRES: the command is not empty, and all leases have the same TTL.
[[nodiscard]] Result<JobEnd> run_job(const Job& job);

}  // namespace chainring::cli
