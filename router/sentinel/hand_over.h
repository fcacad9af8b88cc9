// The first phase of a router's graceful shutdown, in which its clients move to the other routers [sentinel-drain].
//
// The router names the others from the start, but it goes on listening and serving for one lease. In that time the
// other routers stop naming it, and the subscribers to +switch-master leave by themselves.
//
// Many clients do not subscribe. They ask a Sentinel again only when they find their connection closed, and they report
// an error if they have sent a request on it. Such a client sends nothing while it waits for a reply. So a busy client
// is closed together with a reply, as an HTTP server does. The clients that are left at the end are mostly idle.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include "router/sentinel/router_choice.h"
#include "session/clients.h"

namespace chainring::router {

class HandOver {
 public:
  HandOver(session::Clients& clients, const RouterChoice& choice) : clients_(clients), choice_(choice) {}

  void begin(Micros ends_at) { ends_at_ = ends_at; }
  [[nodiscard]] bool in_progress() const { return ends_at_ != kNever; }
  // Returns true once, when the phase ends. It ends early if no other router is up.
  [[nodiscard]] bool tick(Micros now);
  [[nodiscard]] Micros next_tick() const { return ends_at_; }

 private:
  [[nodiscard]] bool can_close(const session::Client& client) const;

  session::Clients& clients_;
  const RouterChoice& choice_;
  Micros ends_at_ = kNever;
  Micros unlisted_at_ = kNever;  // when the other routers stopped naming this one
};

}  // namespace chainring::router
