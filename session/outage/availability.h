// Whether a router or a node can serve, and what its clients that only wait are told when it cannot [cannot-serve]. A
// request finds an outage by its own timeout. Blocked clients, subscribers, caches and health checks send none.
//
// Thread-safety: none; owned by the Clients. What the constructor gets is not owned and outlives it. Times are
// monotonic.
#pragma once

#include <algorithm>

#include "base/time.h"
#include "session/client/backend.h"
#include "session/pubsub/doubt.h"

namespace chainring::session {

class BlockedClients;
class Subscriptions;
class Tracking;

class Availability {
 public:
  // What the role sees at present.
  struct Sight {
    bool serves = true;        // requests for some keys would be served
    bool hears_leader = true;  // a grant has come within the last lease
    Micros lease = 0;
  };

  Availability(const Environment& env, BlockedClients& blocked, Subscriptions& subscriptions, Tracking& tracking)
      : env_(env), blocked_(blocked), subscriptions_(subscriptions), tracking_(tracking) {}

  // Call it whenever the sight may have changed, and at next_tick(). A role that never calls it always serves.
  void update(Sight sight);
  [[nodiscard]] Micros next_tick() const {
    return std::min({end_waits_at_, ask_again_at_, doubt_at_, doubt_.next_tick()});
  }

  // The process has served nothing for request-timeout-ms, or since its start.
  [[nodiscard]] bool cannot_serve() const { return cannot_serve_; }
  // Whether PING and INFO answer as a loading Redis does [fails-as-redis].
  [[nodiscard]] bool is_loading() const {
    return cannot_serve_ && env_.settings.text(Setting::outage_reply) == "loading";
  }

 private:
  // For a timer that runs while `runs` holds. Returns true after each request-timeout-ms.
  [[nodiscard]] bool is_due(bool runs, Micros& at) const;
  void follow_service(bool serves);
  void follow_leader(Sight sight);

  const Environment env_;
  BlockedClients& blocked_;
  Subscriptions& subscriptions_;
  Tracking& tracking_;
  bool has_served_ = false;
  bool cannot_serve_ = false;
  Micros end_waits_at_ = kNever;  // while it does not serve
  Micros ask_again_at_ = kNever;  // while it hears no leader
  Micros doubt_at_ = kNever;      // the same, until the doubt begins
  Doubt doubt_;
};

}  // namespace chainring::session
