#include "node/limits/copy_pace.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

// Turns of `turn` each, one after the other, with pauses when the pace wants them: the part of the time that is copied.
double copied_part(Micros turn) {
  CopyPace pace;
  Micros now = 0;
  Micros copied = 0;
  while (now < kMicrosPerSecond) {
    if (pace.may_copy(now)) {
      pace.copied(now, true);
      now += turn;
      copied += turn;
    } else {
      REQUIRE(pace.next(now) > now);
      now = pace.next(now);
    }
  }
  return static_cast<double>(copied) / static_cast<double>(now);
}

TEST_CASE("CopyPace: a node copies for a third of its time, in stretches of a millisecond") {
  CHECK(copied_part(100) == Approx(1.0 / 3).margin(0.01));
  CHECK(copied_part(kMicrosPerMilli) == Approx(1.0 / 3).margin(0.01));
}

TEST_CASE("CopyPace: turns that are long for other reasons do not keep a copy from going on") {
  CHECK(copied_part(8 * kMicrosPerMilli) > 0.6);
}

TEST_CASE("CopyPace: a copy yields to other work, an urgent one less so, and none stops", "[moves-yield]") {
  const auto rest = [](bool yields, Micros busy_percent) {
    CopyPace pace;
    pace.set_mode(yields ? CopyPace::Mode::yielding : CopyPace::Mode::urgent);
    pace.copied(0, true);
    Micros now = kMicrosPerMilli;
    for (Micros took = now; now < kMicrosPerSecond && !pace.may_copy(now); now += 100, took = busy_percent)
      pace.note_other_work(took);
    return now - kMicrosPerMilli;
  };
  CHECK(rest(false, 0) < kMicrosPerMilli / 2);
  CHECK(rest(false, 100) == rest(true, 0));
  CHECK(rest(true, 5) > rest(true, 0));
  CHECK(rest(true, 100) > rest(true, 5));
  CHECK(rest(true, 100) < 10 * kMicrosPerMilli);
}

TEST_CASE("CopyPace: time in which nothing was copied counts for nothing") {
  CopyPace pace;
  for (Micros now = 0; now < kMicrosPerSecond; now += 5 * kMicrosPerMilli) {
    REQUIRE(pace.may_copy(now));
    pace.copied(now, false);
  }
}

}  // namespace
}  // namespace chainring::node
