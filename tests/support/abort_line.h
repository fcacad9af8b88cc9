// For a program that executes many seeded runs: when one of them ends the program, this prints which run it was. A
// failed CHECK or a crash does not say that by itself, and a run that never ends says nothing.
//
// Thread-safety: none; one thread runs.
#pragma once

#include <sys/time.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"

namespace chainring::testing {

// The usual limit on a run's processor time.
inline constexpr Micros kRunTakesMost = 60 * kMicrosPerSecond;

inline std::string& abort_line() {
  static std::string line;
  return line;
}

// The signal actions from before, such as a sanitizer's report.
inline std::array<struct sigaction, NSIG>& former_actions() {
  static std::array<struct sigaction, NSIG> actions;
  return actions;
}

inline void say_abort_line(int signal) {
  constexpr std::string_view kTooLong = "the run has taken too much processor time\n";
  if (signal == SIGPROF) static_cast<void>(!write(STDOUT_FILENO, kTooLong.data(), kTooLong.size()));
  static_cast<void>(!write(STDOUT_FILENO, abort_line().data(), abort_line().size()));
  if (signal == SIGABRT || signal == SIGPROF) _exit(1);
  sigaction(signal, &former_actions()[static_cast<size_t>(signal)], nullptr);  // the fault recurs and ends the process
}

inline void catch_ends_of_runs() {
  static std::array<char, 64 * 1024> stack;  // for signals after a stack overflow
  stack_t present = {};
  sigaltstack(nullptr, &present);
  const stack_t ours = {.ss_sp = stack.data(), .ss_flags = 0, .ss_size = stack.size()};
  if ((present.ss_flags & SS_DISABLE) != 0) sigaltstack(&ours, nullptr);
  struct sigaction action = {};
  action.sa_handler = say_abort_line;
  action.sa_flags = SA_ONSTACK;
  for (const int signal : {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGPROF}) {
    sigaction(signal, &action, &former_actions()[static_cast<size_t>(signal)]);
  }
}

// While it exists, the time of the run does not count. It is for work that has a bound of its own.
class UncountedTime {
 public:
  UncountedTime() {
    const itimerval stopped = {};
    setitimer(ITIMER_PROF, &stopped, &left_);
  }
  ~UncountedTime() { setitimer(ITIMER_PROF, &left_, nullptr); }
  UncountedTime(const UncountedTime&) = delete;
  UncountedTime& operator=(const UncountedTime&) = delete;

 private:
  itimerval left_ = {};
};

// Call it at the beginning of a run. After abort(), a crash, or more than `takes_most` of processor time, the process
// prints this line and ends with a non-zero status.
inline void set_abort_line(std::string line, Micros takes_most = kRunTakesMost) {
  static const bool caught = (catch_ends_of_runs(), true);
  static_cast<void>(caught);
  abort_line() = std::move(line);
  const itimerval timer = {{0, 0}, {takes_most / kMicrosPerSecond, takes_most % kMicrosPerSecond}};
  setitimer(ITIMER_PROF, &timer, nullptr);
}

}  // namespace chainring::testing
