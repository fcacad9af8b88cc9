// How often a key is used, as Redis counts it for OBJECT FREQ: a logarithmic counter, which grows with a probability
// that falls with its value, and loses one each `decay_minutes` without a use. With the minute of the last use it takes
// 24 bits.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstdint>

namespace chainring::engine {

class UseCounter {
 public:
  static constexpr uint32_t kCountOfNew = 5, kCountMax = 255;

  // Redis' lfu-log-factor and lfu-decay-time; 0 minutes: a counter never falls.
  void set(uint32_t log_factor, uint32_t decay_minutes) {
    log_factor_ = log_factor;
    decay_minutes_ = decay_minutes;
  }

  [[nodiscard]] static uint32_t make(uint32_t count, uint32_t minute) { return (minute & kMinutesMask) << 8 | count; }
  [[nodiscard]] uint32_t count(uint32_t counter, uint32_t minute) const {
    const uint32_t idle = (minute - (counter >> 8)) & kMinutesMask;
    const uint32_t lost = decay_minutes_ == 0 ? 0 : idle / decay_minutes_;
    const uint32_t known = counter & kCountMax;
    return known - std::min(known, lost);
  }
  // `chance` is uniform.
  [[nodiscard]] uint32_t after_use(uint32_t counter, uint32_t minute, uint32_t chance) const {
    const uint32_t before = count(counter, minute);
    const uint64_t above_new = before - std::min(before, kCountOfNew);
    const bool grows = before < kCountMax && chance * (above_new * log_factor_ + 1) <= UINT32_MAX;
    return make(before + (grows ? 1 : 0), minute);
  }

 private:
  static constexpr uint32_t kMinutesMask = 0xffff;
  uint32_t log_factor_ = 10;
  uint32_t decay_minutes_ = 1;
};

}  // namespace chainring::engine
