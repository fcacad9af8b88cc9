// The process that RING RESTART has ordered to exit, until its successor is back [one-at-a-time]. The cluster has no
// list of its routers, so nothing else would show that one is missing. The order is forgotten after kKeptFor, because
// the operator may have given the process up.
//
// **[pair-restarts-once]** An order to a node with a router inside, or to that router, stops both. The leader makes the
// same checks for every role, and then waits for the successors of both. It recognizes the pair because the router
// derives its incarnation from the node's (peer/inner_router.h). The node begins to leave only when its router has
// drained, and a new leader knows nothing of the last order. So a router reports that it stops, and no leader counts it
// as ready.
//
// Thread-safety: none; one owner. Times are monotonic. Only the leader's memory has the order.
#pragma once

#include <vector>

#include "base/settings/worker_name.h"
#include "base/time.h"
#include "peer/handshake.h"

namespace chainring::coordinator {

class OrderedRestart {
 public:
  static constexpr Micros kKeptFor = 600 * kMicrosPerSecond;

  void begin(const peer::PeerIdentity& who, Micros now) {
    awaited_ = {who};
    until_ = now + kKeptFor;
  }
  // For the other role of a pair [pair-restarts-once].
  void also_await(const peer::PeerIdentity& who) { awaited_.push_back(who); }
  // A coordinator has linked, or a node or router has become ready.
  void on_arrival(const peer::PeerIdentity& who) {
    std::erase_if(awaited_, [&](const peer::PeerIdentity& old) {
      return who.role == old.role && who.incarnation != old.incarnation && parent_of(who.id) == parent_of(old.id);
    });
  }
  void end() { awaited_.clear(); }

  // Its role and name, as in "router r1".
  [[nodiscard]] std::optional<std::string> awaited(Micros now) const {
    if (awaited_.empty() || now >= until_) return std::nullopt;
    return concat(peer::role_name(awaited_.front().role), ' ', awaited_.front().id);
  }

 private:
  // The number of workers may change with the restart.
  static std::string_view parent_of(std::string_view name) {
    return parse_worker_name(name).value_or(WorkerName{name}).parent;
  }

  std::vector<peer::PeerIdentity> awaited_;
  Micros until_ = INT64_MIN;
};

}  // namespace chainring::coordinator
