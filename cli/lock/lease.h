// Decides when `chainring lock run` renews its lock, and when it must kill its command [run-kills-first].
// Thread-safety: a value type. Points in time are those of io::read_mono(), which counts the time of a suspend.
#pragma once

#include <algorithm>

#include "base/time.h"

namespace chainring::cli {

enum class RunStep { go_on, renew, kill };

class Lease {
 public:
  static constexpr Millis kTtlMin = 500;
  static constexpr Micros kRetryPause = 50 * kMicrosPerMilli;

  // `sent` is when the request left that was answered with `validity`. The reply may have been delayed, so the time of
  // its arrival says nothing.
  Lease(Micros sent, Millis validity)
      : third_(validity * kMicrosPerMilli / 3),
        renew_at_(sent + third_),
        kill_at_(sent + validity * kMicrosPerMilli - std::max(kMarginMin, validity * kMicrosPerMilli / kMarginParts)) {}

  // The command has to be killed at this time. The rest of the validity allows for the drift of the clocks, and for
  // the time that the kill takes.
  [[nodiscard]] Micros kill_at() const { return kill_at_; }
  [[nodiscard]] RunStep step(Micros now) const {
    if (now >= kill_at_) return RunStep::kill;
    return now >= renew_at_ ? RunStep::renew : RunStep::go_on;
  }
  [[nodiscard]] Micros next_event() const { return std::min(renew_at_, kill_at_); }

  // How long a renewal may wait for its reply. A connection that hangs leaves time to try another one.
  [[nodiscard]] Millis reply_timeout(Micros now) const {
    return std::max<Millis>(1, std::min({third_, kill_at_ - now, kReplyTimeoutMax}) / kMicrosPerMilli);
  }
  void on_failed_renewal(Micros now) { renew_at_ = now + kRetryPause; }

 private:
  static constexpr Micros kMarginMin = 100 * kMicrosPerMilli;
  static constexpr int kMarginParts = 10;
  static constexpr Micros kReplyTimeoutMax = 5 * kMicrosPerSecond;

  Micros third_;  // of the validity
  Micros renew_at_;
  Micros kill_at_;
};

// The TTL that keeps a lock until `at_least` after its grant, rounded up. It is 0 when the lock can be released.
[[nodiscard]] inline Millis ttl_to_keep(Micros granted_at, Millis at_least, Micros now) {
  return std::max<Millis>(0, at_least - (now - granted_at) / kMicrosPerMilli);
}

}  // namespace chainring::cli
