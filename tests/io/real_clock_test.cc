#include "io/real_clock.h"

#include <ctime>

#include <catch2/catch.hpp>

using namespace chainring;
using namespace chainring::io;

namespace {

Micros read(clockid_t clock) {
  timespec time{};
  REQUIRE(::clock_gettime(clock, &time) == 0);
  return time.tv_sec * kMicrosPerSecond + time.tv_nsec / 1000;
}

}  // namespace

TEST_CASE("read_mono: is the clock that NTP does not slew, with the time that the machine was suspended") {
  const Micros asleep = read(CLOCK_BOOTTIME) - read(CLOCK_MONOTONIC);
  const Micros before = read(CLOCK_MONOTONIC_RAW) + asleep;
  const Micros now = read_mono();
  const Micros after = read(CLOCK_MONOTONIC_RAW) + asleep;
  constexpr Micros kReadings =
      2 * kMicrosPerMilli;  // what lies between two readings counts for a suspension only above
  CHECK(now >= before - kReadings);
  CHECK(now <= after + kReadings);
}

TEST_CASE("read_mono: never goes back") {
  Micros last = 0;
  int back = 0;
  for (int i = 0; i < 1'000'000; ++i) {
    const Micros now = read_mono();
    back += now < last ? 1 : 0;
    last = now;
  }
  CHECK(back == 0);
}
