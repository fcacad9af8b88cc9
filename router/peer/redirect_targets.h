// The clients of this router that get the invalidations for clients of other routers.
//
// **[redirect-closes]** If an invalidation does not reach the router of its target, the tracking client is closed. The
// target may only be cut off, and RESP2 has no other way to say so. If that router answers that the target is gone, the
// tracking client stays, as in Redis. A frozen router closes nothing, so the target is closed when the leader lists the
// tracking client's router as down. For that, the redirection begins with a message without keys, and each message
// names the address of its router.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it. Limits: the entries of clients that have
// gone are dropped whenever the number of entries has doubled.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "router/sentinel/router_choice.h"
#include "session/client/connections.h"
#include "session/clients.h"

namespace chainring::router {

class RedirectTargets {
 public:
  RedirectTargets(session::Clients& clients, const RouterChoice& routers) : clients_(clients), routers_(routers) {}

  // `source` is the protocol::address_id() of the other router.
  void add(session::ClientId target, uint64_t source) {
    if (was_up_.size() > 2 * kept_) follow_routers();
    was_up_.try_emplace({target, source}, routers_.is_up(source));
  }

  // Call it for each new list of routers.
  void follow_routers() {
    for (auto at = was_up_.begin(); at != was_up_.end();) {
      session::Client* const client = clients_.connections().find_alive(at->first.first);
      const bool is_up = routers_.is_up(at->first.second);
      if (client != nullptr && std::exchange(at->second, is_up) && !is_up) clients_.connections().kill(*client);
      at = client == nullptr ? was_up_.erase(at) : std::next(at);
    }
    kept_ = was_up_.size();
  }

 private:
  session::Clients& clients_;
  const RouterChoice& routers_;
  std::map<std::pair<session::ClientId, uint64_t>, bool> was_up_;  // by target and source
  size_t kept_ = 0;
};

}  // namespace chainring::router
