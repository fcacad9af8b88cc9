// Says when clients have to discard their caches while a gap in their invalidations cannot be ruled out.
//
// **[doubt-discards]** A client is told to discard everything when the doubt begins, at intervals while it lasts, and
// when it ends. The repetition is needed because a client may fill its cache through other connections meanwhile. The
// doubt concerns all tracking clients of a process that has had no grant for two leases, because other heads may be in
// charge by then. It concerns those with BCAST while a head or the leader does not know their prefixes.
//
// Pure. Thread-safety: a plain value. Times are monotonic.
#pragma once

#include "base/time.h"

namespace chainring::session {

class Doubt {
 public:
  static constexpr Micros kInterval = 500 * kMicrosPerMilli;

  // Returns whether the caches have to be discarded now.
  [[nodiscard]] bool update(bool is_in_doubt, Micros now) {
    const bool was_in_doubt = repeat_at_ != kNever;
    if (is_in_doubt == was_in_doubt && now < repeat_at_) return false;
    repeat_at_ = is_in_doubt ? now + kInterval : kNever;
    return true;
  }
  [[nodiscard]] Micros next_tick() const { return repeat_at_; }

 private:
  Micros repeat_at_ = kNever;
};

}  // namespace chainring::session
