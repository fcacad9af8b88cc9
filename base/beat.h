// Regular timers fall on the multiples of their period. Timers with the same period then share one wake-up.
//
// Thread-safety: a pure function.
#pragma once

#include "base/time.h"

namespace chainring {

// The first multiple of `period` after `time`. REQUIRES: time >= 0, period > 0.
[[nodiscard]] constexpr Micros next_beat(Micros time, Micros period) { return time - time % period + period; }

}  // namespace chainring
