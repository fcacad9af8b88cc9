// Limits how many bytes of copies are on their way to a learner. What clients wait for goes by the same link and stands
// behind them, and a learner may need microseconds for each element of a large sorted set.
//
// Pings among the copies tell when those before them have been taken. A ping is late when the copies have added 3 ms
// to its time, and have more than tripled it. The second condition leaves room for the jitter of a slow network. The
// window shrinks when two pings in a row are late, because one may have met a lost packet. It grows with each ping that
// is in time: fast at first, and slowly near the size that was too much.
//
// Pure. Thread-safety: none; one for each link.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/time.h"

namespace chainring::node {

class CopyWindow {
 public:
  static constexpr size_t kLeast = size_t{8} << 10, kMost = size_t{4} << 20;  // bytes
  static constexpr Micros kDelayMax = 3 * kMicrosPerMilli;

  // How many more bytes may be sent.
  [[nodiscard]] size_t room() const { return window_ - std::min(window_, on_their_way_); }
  // So many bytes were sent. Returns whether a ping has to follow them.
  [[nodiscard]] bool sent(size_t bytes, Micros now) {
    on_their_way_ += bytes;
    return bytes != 0 && pinged_at_ == kNever && ping(now);
  }
  // A ping was answered. Returns whether another one has to follow.
  [[nodiscard]] bool answered(Micros now) {
    if (pinged_at_ == kNever) return false;  // the link's own ping
    const Micros took = now - pinged_at_;
    usual_ = window_ == kLeast ? took : std::min(2 * took, usual_);
    const bool was_late = std::exchange(is_late_, took > usual_ + std::max(kDelayMax, 2 * usual_));
    if (is_late_ && was_late) {
      has_shrunk_ = true;
      window_ = std::max(window_ / 2, kLeast);
    } else if (!is_late_) {
      window_ = std::min(window_ + (has_shrunk_ ? window_ / 8 : window_), kMost);
    }
    on_their_way_ -= pinged_;
    pinged_at_ = kNever;
    return on_their_way_ != 0 && ping(now);
  }

 private:
  bool ping(Micros now) {
    pinged_ = on_their_way_;
    pinged_at_ = now;
    return true;
  }

  size_t window_ = kLeast;
  bool has_shrunk_ = false;
  bool is_late_ = false;  // the last ping
  size_t on_their_way_ = 0;
  size_t pinged_ = 0;  // those of them that stand before the ping
  Micros pinged_at_ = kNever;
  Micros usual_ = kNever;  // how long a ping takes by itself
};

}  // namespace chainring::node
