#include "io/real_clock.h"

#include <atomic>
#include <ctime>

#include "base/check.h"

namespace chainring::io {
namespace {

// The kernel answers all clocks but that of CPU time without a system call.
timespec read(clockid_t clock) {
  timespec time{};
  ASSERT(::clock_gettime(clock, &time) == 0, "Linux has this clock");
  return time;
}

Micros read_micros(clockid_t clock) {
  const timespec time = read(clock);
  return time.tv_sec * kMicrosPerSecond + time.tv_nsec / 1000;
}

std::atomic<Micros> known_sleep = 0;
std::atomic<Micros> last_resume = 0;

// How long the machine has been suspended since it was started. Two clocks tell it, which cannot be read at one moment:
// a little more than before is the time between the two readings. Much more is a suspension, unless the process stood
// still between them; then they are read again.
Micros time_asleep() {
  constexpr Micros kLeast = kMicrosPerMilli;
  for (;;) {
    const Micros awake = read_micros(CLOCK_MONOTONIC);
    const Micros asleep = read_micros(CLOCK_BOOTTIME) - awake;
    Micros before = known_sleep.load(std::memory_order_relaxed);
    if (asleep < before + kLeast) return before;
    if (read_micros(CLOCK_MONOTONIC) - awake >= kLeast / 2) continue;
    last_resume = read_micros(CLOCK_MONOTONIC_RAW) + asleep;
    known_sleep.compare_exchange_strong(before, asleep);
  }
}

}  // namespace

Micros read_mono() {
  // Read first: a process that is suspended or stopped in here gets a time that is too early, as if it had happened
  // just afterwards, and never one that is too late.
  const Micros awake = read_micros(CLOCK_MONOTONIC_RAW);
  return awake + time_asleep();
}

Micros read_mono_for_wait() { return read_micros(CLOCK_MONOTONIC_RAW) + known_sleep.load(std::memory_order_relaxed); }

Micros resumed_at() { return last_resume.load(std::memory_order_relaxed); }

Micros read_thread_cpu() { return read_micros(CLOCK_THREAD_CPUTIME_ID); }

[[gnu::flatten]] Now read_clocks() {
  const Micros mono = read_mono();
  const timespec wall = read(CLOCK_REALTIME);
  return {mono, wall.tv_sec * 1000 + wall.tv_nsec / 1'000'000};
}

}  // namespace chainring::io
