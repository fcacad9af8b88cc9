// Notices a Redlock client that takes several routers of this cluster for independent servers. Such a client sets one
// random value at each router. Only the first SET NX succeeds, so it never gets its majority.
//
// Volatile, at the leader. Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <utility>

#include "base/time.h"

namespace chainring::coordinator {

class RedlockHint {
 public:
  // The hint is given when so many acquires were repeated within a period, and lasts through the next period.
  static constexpr uint64_t kRepeatsMin = 10;
  static constexpr Micros kPeriod = 60 * kMicrosPerSecond;

  // `total` is the sum of engine::Database::Statistics::repeated_acquires. It falls when a node restarts.
  void sample(uint64_t total, Micros now) {
    if (now >= period_ends_) {
      earlier_ = std::exchange(present_, 0);
      period_ends_ = now + kPeriod;
    }
    if (total > total_) present_ += total - total_;
    total_ = total;
  }
  [[nodiscard]] bool applies() const { return present_ >= kRepeatsMin || earlier_ >= kRepeatsMin; }

 private:
  uint64_t total_ = 0;
  uint64_t present_ = 0;
  uint64_t earlier_ = 0;
  Micros period_ends_ = 0;
};

}  // namespace chainring::coordinator
