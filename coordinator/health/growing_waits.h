// How long to wait before something is trusted or tried again. The wait doubles each time that it is needed again soon.
//
// Pure: time is an argument. Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <map>
#include <string>

#include "base/time.h"

namespace chainring::coordinator {

class GrowingWaits {
 public:
  static constexpr Micros kFirst = 5 * kMicrosPerSecond;
  static constexpr Micros kMax = 60 * kMicrosPerSecond;

  // Begins a wait for this name, and returns its end.
  Micros begin(std::string_view name, Micros now) {
    std::erase_if(waits_, [&](const auto& one) { return now - one.second.ends >= kForgivenAfter * one.second.length; });
    Wait& wait = waits_[std::string(name)];
    wait.length = std::clamp(2 * wait.length, kFirst, kMax);
    return wait.ends = now + wait.length;
  }

 private:
  static constexpr Micros kForgivenAfter = 10;  // times the last wait
  struct Wait {
    Micros length = 0;
    Micros ends = 0;
  };
  std::map<std::string, Wait> waits_;
};

}  // namespace chainring::coordinator
