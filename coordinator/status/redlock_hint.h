// Notices a Redlock client that takes several routers of this cluster for independent servers. Such a client sets one
// random value at each router. Only the first SET NX succeeds, so it never gets its majority.
//
// Volatile, at the leader. Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "base/ids.h"
#include "base/time.h"

namespace chainring::coordinator {

class RedlockHint {
 public:
  // The hint is given when so many acquires were repeated within a period, and lasts through the next period.
  static constexpr uint64_t kRepeatsMin = 10;
  static constexpr Micros kPeriod = 60 * kMicrosPerSecond;

  // `totals` has engine::Database::Statistics::repeated_acquires by member, and under kNoMember for the locks. A total
  // falls when its node restarts. The first total of a member is of an unknown time, so it does not count.
  void sample(std::map<MemberId, uint64_t> totals, Micros now) {
    if (now >= period_ends_) {
      const bool has_paused = now >= period_ends_ + kPeriod;  // another coordinator has led meanwhile
      if (has_paused) totals_.clear();
      earlier_ = has_paused ? 0 : present_;
      present_ = 0;
      period_ends_ = now + kPeriod;
    }
    for (const auto& [member, before] : totals_) {
      if (const auto at = totals.find(member); at != totals.end() && at->second > before)
        present_ += at->second - before;
    }
    totals_ = std::move(totals);
  }
  [[nodiscard]] bool applies() const { return present_ >= kRepeatsMin || earlier_ >= kRepeatsMin; }

 private:
  std::map<MemberId, uint64_t> totals_;
  uint64_t present_ = 0;
  uint64_t earlier_ = 0;
  Micros period_ends_ = 0;
};

}  // namespace chainring::coordinator
