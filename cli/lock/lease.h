// Decides when `chainring lock run` renews its lock, and when it must kill its command [run-kills-first].
// Thread-safety: a value type. Points in time are those of io::read_mono(), which counts the time of a suspend.
#pragma once

#include <algorithm>

#include "base/time.h"

namespace chainring::cli {

enum class RunStep { go_on, renew, terminate, kill };  // in the order in which they become due

class Lease {
 public:
  static constexpr Millis kTtlMin = 500;
  static constexpr Micros kRetryPause = 50 * kMicrosPerMilli;

  // The lock is valid for at least `ttl` after `start`.
  Lease(Micros start, Millis ttl)
      : start_(start),
        ttl_(ttl),
        third_(ttl * kMicrosPerMilli / 3),
        tenth_(ttl * kMicrosPerMilli / 10),
        kill_at_(start + ttl * kMicrosPerMilli - std::max(kMarginMin, tenth_)) {}
  // `sent` is when the request left that was answered with `validity`. The reply may have been delayed, so the time of
  // its arrival says nothing.
  [[nodiscard]] static Lease granted(Micros sent, Millis ttl, Millis validity) {
    return {sent - std::max<Millis>(0, ttl - validity) * kMicrosPerMilli, ttl};
  }

  [[nodiscard]] Micros start() const { return start_; }
  [[nodiscard]] Millis ttl() const { return ttl_; }
  // The command has to be killed at this time. The rest of the validity allows for the drift of the clocks, and for
  // the time that the kill takes.
  [[nodiscard]] Micros kill_at() const { return kill_at_; }
  [[nodiscard]] RunStep step(Micros now) const {
    if (now >= kill_at_) return RunStep::kill;
    if (now + tenth_ >= kill_at_) return RunStep::terminate;
    return now >= start_ + third_ ? RunStep::renew : RunStep::go_on;
  }

  // How long a renewal may wait for its reply. A connection that hangs leaves time to try another one.
  [[nodiscard]] Millis reply_timeout(Micros now, bool has_other_addresses) const {
    const Micros left = now < kill_at_ ? kill_at_ - now : kNever;  // a job that cannot be killed is renewed later too
    const Micros share = has_other_addresses ? third_ / 2 : third_;
    return std::max<Millis>(1, std::min({share, left, kReplyTimeoutMax}) / kMicrosPerMilli);
  }

 private:
  static constexpr Micros kMarginMin = 100 * kMicrosPerMilli;
  static constexpr Micros kReplyTimeoutMax = 5 * kMicrosPerSecond;

  Micros start_;
  Millis ttl_;
  Micros third_, tenth_;  // of the TTL
  Micros kill_at_;
};

// The TTL that keeps a lock until `at_least` after its grant, rounded up. It is 0 when the lock can be released.
[[nodiscard]] inline Millis ttl_to_keep(Micros granted_at, Millis at_least, Micros now) {
  return std::max<Millis>(0, at_least - (now - granted_at) / kMicrosPerMilli);
}

}  // namespace chainring::cli
