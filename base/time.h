// Time as plain numbers, passed as arguments. Only io reads a clock.
//
// Thread-safety: plain values.
#pragma once

#include <algorithm>
#include <cstdint>

namespace chainring {

using Micros = int64_t;  // of the monotonic clock (io/real_clock.h), which also runs while the machine is suspended
using Millis = int64_t;  // of the wall clock, since 1970, or a duration where the name says so

inline constexpr Micros kNever = INT64_MAX;
inline constexpr Micros kMicrosPerMilli = 1000;
inline constexpr Micros kMicrosPerSecond = 1'000'000;
inline constexpr Millis kMillisPerSecond = 1000;

// The time of keys is told to nodes, which carry it on and differ a little. So it must not go back from one use to the
// next [head-expires]. Only when it is so much earlier have the coordinators' clocks been set back, and then it
// follows.
inline constexpr Millis kSetBackFrom = 10 * kMillisPerSecond;
[[nodiscard]] constexpr Millis no_earlier(Millis before, Millis now) {
  return before - now < kSetBackFrom ? std::max(before, now) : now;
}

// A wall clock that gains so much at once has stepped ahead [step-at-once]. A smaller gain counts as drift.
inline constexpr Millis kClockStepFrom = kMillisPerSecond;

// Another process has answered a request with its time, which it read at some moment of the round trip. Returns
// `ours`, corrected only as far as the answer proves it wrong. So a late answer sets no clock back.
[[nodiscard]] constexpr Millis corrected_time(Millis ours, Millis answered, Micros round_trip) {
  return std::clamp(ours, answered, answered + std::max<Micros>(0, round_trip) / kMicrosPerMilli);
}

// One reading of both clocks. The event loop reads them once in each turn, after it has read all sockets [lease-check].
struct Now {
  Micros mono = 0;
  Millis wall = 0;
  Micros worked = 0;           // how long the last turn took, until the loop waited again; 0: not known
  bool is_repeated = false;    // the role has had a turn in this iteration already [node-turns-first]
  Micros last_turn_ended = 0;  // no earlier iteration has worked after this; 0: turns take no time
};

}  // namespace chainring
