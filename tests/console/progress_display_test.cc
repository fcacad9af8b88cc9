#include "console/progress_display.h"

#include <catch2/catch.hpp>

#include "io/real_clock.h"

namespace chainring::console {

TEST_CASE("ProgressDisplay.due: with a delayed start, a short job shows no progress") {
  const Micros began = io::read_mono();
  CHECK(ProgressDisplay().due(began));
  const ProgressDisplay delayed(ProgressDisplay::Start::delayed);
  CHECK_FALSE(delayed.due(began + kMicrosPerSecond));
  CHECK(delayed.due(io::read_mono() + 2 * kMicrosPerSecond));
}

}  // namespace chainring::console
