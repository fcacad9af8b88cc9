// The process that starts a job and ends it in time [run-kills-first]. job.h describes how it works with the wrapper.
// Thread-safety: JobState is safe across threads and processes. Times are those of io::read_mono().
#pragma once

#include <sys/types.h>

#include <atomic>
#include <csignal>

#include "cli/lock/job.h"
#include "io/fd.h"

namespace chainring::cli {

// The waits of the system do not count a suspend of the machine, so the clock is read this often.
inline constexpr int kJobCheckMillis = 20;

// The memory that the wrapper and the watchdog share. It has no mutex, because either may be frozen or killed.
struct JobState {
  explicit JobState(const Lease& first) : ttl(first.ttl()), lease_start(first.start()) {}

  [[nodiscard]] Lease lease() const { return {lease_start, ttl}; }
  [[nodiscard]] RunStep due_step(Micros now) const { return lease().step(now); }
  // Renews the lease if that is due, and reports `out_of_reach` once. It may block.
  void keep_lock(const Job::Renew& renew);

  const Millis ttl;
  std::atomic<Micros> lease_start;
  std::atomic<Micros> retry_at = 0;  // after a failed renewal
  std::atomic<bool> is_lock_gone = false;
  std::atomic<bool> is_suspended = false;  // job control, such as Ctrl-Z, has stopped the wrapper
  std::atomic<pid_t> out_of_reach = 0;     // a process of the job that could not be signalled; 0: none
  std::atomic<bool> has_reported = false;
  std::atomic<JobEnd::Cause> cause = JobEnd::Cause::finished;
};
static_assert(std::atomic<Micros>::is_always_lock_free);

// The message by which the wrapper forwards a signal.
struct ForwardedSignal {
  int number;
  pid_t spared_group;  // has already received it from the terminal; -1: none
};

// Runs the command with the signal mask `mask`, and exits with its status once no process of the job is left.
// REQUIRES: this process is newly forked, and only the wrapper has the other end of the socket `wrapper`.
[[noreturn]] void be_watchdog(const Job& job, JobState& state, io::Fd wrapper, const sigset_t& mask);

}  // namespace chainring::cli
