// The node's lease, and the time of keys that the coordinators' leader gives with it [lease-grant, lease-check,
// head-expires].
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <algorithm>

#include "base/time.h"
#include "protocol/wire/messages.h"

namespace chainring::node {

class NodeLease {
 public:
  // The lease begins when the heartbeat was sent, by this node's own clock. Grants may come in any order.
  void grant(const protocol::Grant& grant, Now now) {
    const Millis ours = wall_base_ == 0 ? 0 : advanced(now.mono);
    wall_least_ = wall(now.mono);
    wall_base_ = corrected_time(ours, grant.wall_ms, now.mono - grant.sent_at);
    length_ = std::max(length_, grant.lease_us);
    wall_base_at_ = now.mono;
    if (grant.sent_at < awaits_step_until_ && is_behind(now)) return;
    if (!valid(now.mono)) ++number_;
    until_ = std::max(until_, grant.sent_at + grant.lease_us);
  }
  // Ends the lease if this machine's wall clock has stepped ahead of the time of keys since `before`. That time may be
  // about to follow, which would cut the TTL of what is written now [step-at-once]. Grants count again when it has
  // followed, or after a few heartbeats.
  void check_for_step(Now before, Now now, Micros heartbeat_interval) {
    constexpr Micros kHeartbeatsAwaited = 3;
    const Millis step = now.wall - before.wall - (now.mono - before.mono) / kMicrosPerMilli;
    if (wall_base_ == 0 || step < kClockStepFrom || !is_behind(now) || now.mono < awaits_step_until_) return;
    awaits_step_until_ = now.mono + kHeartbeatsAwaited * heartbeat_interval;
    give_up();
  }
  // Ends the lease early. The time of keys goes on.
  void give_up() { until_ = 0; }
  // REQUIRES: `now` is the turn's reading, taken after its sockets were read [lease-check].
  [[nodiscard]] bool valid(Micros now) const { return now < until_; }
  // Counts the leases that began after a gap. It is 0 while there is no lease.
  [[nodiscard]] uint64_t number(Micros now) const { return valid(now) ? number_ : 0; }
  [[nodiscard]] Micros left(Micros now) const { return std::max<Micros>(0, until_ - now); }
  [[nodiscard]] Micros length() const { return length_; }  // of the longest lease so far; 0 before the first
  // The time of keys, carried on by this node's monotonic clock. When it was a little too fast, it stands still until
  // the leader's has caught up. 0 before the first grant.
  [[nodiscard]] Millis wall(Micros now) const { return wall_base_ == 0 ? 0 : no_earlier(wall_least_, advanced(now)); }
  // A transaction has judged keys of this node by `time`, so wall() must not be earlier from now on [transaction-time].
  void catch_up(Millis time, Micros now) { wall_least_ = no_earlier(time, wall(now)); }

 private:
  [[nodiscard]] bool is_behind(Now now) const { return now.wall - wall(now.mono) >= kClockStepFrom; }
  [[nodiscard]] Millis advanced(Micros now) const {
    return wall_base_ + std::max<Micros>(0, now - wall_base_at_) / kMicrosPerMilli;
  }

  Micros until_ = 0;
  Micros awaits_step_until_ = 0;
  Micros length_ = 0;
  uint64_t number_ = 0;
  Millis wall_base_ = 0;
  Micros wall_base_at_ = 0;
  Millis wall_least_ = 0;  // what wall() returned at the last grant or catch_up()
};

}  // namespace chainring::node
