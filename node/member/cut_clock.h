// The node's cut number [one-cut]. It is a logical clock that also rises once a second.
//
// It starts from the time of keys, so that the numbers of processes that never met can be compared. It goes on by the
// monotonic clock when that time stands still or goes back.
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include "protocol/wire/log_messages.h"

namespace chainring::node {

class CutClock {
 public:
  // 0 until a node of the cluster has had a log or a backup.
  [[nodiscard]] protocol::Cut number() const { return number_; }
  [[nodiscard]] Micros rises_at() const { return rises_at_; }

  // Both return whether the number has risen.
  [[nodiscard]] bool hear(protocol::Cut number, Micros now) {
    if (number <= number_ || number > kNumberMax) return false;
    number_ = number;
    rises_at_ = now + kMicrosPerSecond;
    return true;
  }
  // REQUIRES: key_time > 0.
  [[nodiscard]] bool tick(Millis key_time, Micros now) {
    const auto by_time = static_cast<protocol::Cut>(key_time / kMillisPerSecond);
    return hear(std::max(by_time, now >= rises_at_ ? number_ + 1 : 0), now);
  }

 private:
  static constexpr protocol::Cut kNumberMax = protocol::kNoCut / 2;

  protocol::Cut number_ = 0;
  Micros rises_at_ = 0;
};

}  // namespace chainring::node
