// The time by which a process has to exit after it was asked to stop [stop-in-time].
//
// Thread-safety: pure functions.
#pragma once

#include "base/settings/settings.h"
#include "base/time.h"

namespace chainring {

// The tenth of stop-within that no plan uses. It covers a late signal, a slow exit and a wrong estimate.
[[nodiscard]] inline Micros stop_margin(const Settings& settings) {
  return settings.number(Setting::stop_within) * kMicrosPerSecond / 10;
}

// Returns kNever if stop-within is 0.
[[nodiscard]] inline Micros stop_deadline(const Settings& settings, Micros asked_at) {
  const Micros grace = settings.number(Setting::stop_within) * kMicrosPerSecond;
  return grace == 0 ? kNever : asked_at + grace - stop_margin(settings);
}

}  // namespace chainring
