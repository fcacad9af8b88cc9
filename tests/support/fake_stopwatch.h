// While it exists, the clocks of all Stopwatches advance by fixed steps each time that they are read.
//
// Thread-safety: none. REQUIRES: only one exists at a time.
#pragma once

#include "base/world/stopwatch.h"

namespace chainring::test {

class FakeStopwatch {
 public:
  explicit FakeStopwatch(Micros step, Micros cpu_step = 0) {
    step_ = step;
    cpu_step_ = cpu_step;
    Stopwatch::clocks = {[] { return monotonic_ += step_; }, [] { return cpu_ += cpu_step_; }};
  }
  ~FakeStopwatch() { Stopwatch::clocks = {}; }
  FakeStopwatch(const FakeStopwatch&) = delete;
  FakeStopwatch& operator=(const FakeStopwatch&) = delete;

 private:
  static inline Micros step_ = 0, cpu_step_ = 0, monotonic_ = 0, cpu_ = 0;
};

}  // namespace chainring::test
