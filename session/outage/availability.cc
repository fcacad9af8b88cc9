#include "session/outage/availability.h"

#include <cstdint>

#include "session/client/blocked_clients.h"
#include "session/pubsub/subscriptions.h"
#include "session/pubsub/tracking.h"

namespace chainring::session {

void Availability::update(Sight sight) {
  follow_service(sight.serves);
  follow_leader(sight);
}

bool Availability::is_due(bool runs, Micros& at) const {
  const Micros now = env_.now.mono;
  const bool has_ended = runs && now >= at;
  if (!runs) at = kNever;
  if (runs && (has_ended || at == kNever)) at = now + subscriptions_.request_timeout();
  return has_ended;
}

void Availability::follow_service(bool serves) {
  has_served_ = has_served_ || serves;
  const bool has_timed_out = is_due(!serves, end_waits_at_);
  cannot_serve_ = !serves && (cannot_serve_ || has_timed_out || !has_served_);
  if (!has_timed_out) return;
  blocked_.fail_waits_for_keys();
  subscriptions_.close(0, UINT64_MAX, "this process has served nothing for request-timeout-ms");
  tracking_.close_redirected();
}

// Without the leader's cluster maps, this process cannot know whether its heads are still in charge. An election
// usually ends before the second lease does.
void Availability::follow_leader(Sight sight) {
  const auto [serves, hears_leader, lease] = sight;
  const Micros now = env_.now.mono;
  if (!hears_leader && ask_again_at_ == kNever) doubt_at_ = now + lease;
  if (hears_leader || now >= doubt_at_) doubt_at_ = kNever;
  if (doubt_.update(!hears_leader && doubt_at_ == kNever, now)) tracking_.discard_all(Tracking::Whose::all);
  if (!is_due(!hears_leader, ask_again_at_)) return;
  blocked_.fail_waits_for_locks();
  if (serves) blocked_.try_all_again();
}

}  // namespace chainring::session
