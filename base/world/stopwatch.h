// Measures work within one iteration of the event loop, for SLOWLOG and for the warning about overload. No lease,
// timeout or reply may depend on it.
//
// The program installs the real clocks at its start. Without them, as in the simulator, all work takes no time.
//
// Thread-safety: `clocks` is set before the event loop runs, and only its thread reads them.
#pragma once

#include "base/time.h"

namespace chainring {

struct StopwatchClocks {
  Micros (*monotonic)() = [] { return Micros{0}; };
  Micros (*thread_cpu)() = [] { return Micros{0}; };  // it costs a system call
};

class Stopwatch {
 public:
  static inline StopwatchClocks clocks;

  // REQUIRES: the calls alternate, and start() is the first.
  void start() {
    sum_ -= clocks.monotonic();
    runs_ = true;
  }
  void stop() {
    sum_ += clocks.monotonic();
    runs_ = false;
  }
  // The sum of all periods, including the one that is running.
  [[nodiscard]] Micros elapsed() const { return runs_ ? sum_ + clocks.monotonic() : sum_; }

 private:
  Micros sum_ = 0;
  bool runs_ = false;
};

}  // namespace chainring
