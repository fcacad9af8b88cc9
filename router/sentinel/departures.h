// Disconnects the Sentinel clients of a router when another one would serve them better.
//
// **[sentinel-disconnects]** Most libraries ask the Sentinels again only when their connection has closed. So a router
// that has named other routers for a lease closes the clients of all hosts that have an assignment, after their
// requests in flight. While it cannot serve [cannot-serve], it repeats that after each request-timeout-ms. It spares
// the connections that listen to +switch-master, and those whose last command was SENTINEL or administrative.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. All times are monotonic.
#pragma once

#include "base/time.h"
#include "router/sentinel/router_choice.h"
#include "session/clients.h"

namespace chainring::router {

class Departures {
 public:
  Departures(session::Clients& clients, const RouterChoice& choice) : clients_(clients), choice_(choice) {}

  // Call it in each turn, after Sentinel::tick(). A router that stops has a HandOver instead.
  void tick(bool is_stopping, Micros lease, Micros now);
  [[nodiscard]] Micros next_tick() const { return round_at_; }

 private:
  [[nodiscard]] bool must_leave(const session::Client& client) const;

  session::Clients& clients_;
  const RouterChoice& choice_;
  Micros round_at_ = kNever;  // kNever: the Sentinels may name this router
  Micros connected_by_ = 0;   // the next round spares later connections
  bool is_first_round_ = true;
};

}  // namespace chainring::router
