// Tells the coordinators, the routers and the log that this node is overloaded, and by which slot and client
// [overload-named].
//
// Thread-safety: none; one owner. What the constructor gets is not owned and outlives it.
#pragma once

#include "node/disk/disk_copies.h"
#include "node/moving/move_walk.h"
#include "node/serve/router_requests.h"
#include "node/store/store.h"
#include "session/diagnostics/overload_watch.h"

namespace chainring::node {

class OverloadReporter {
 public:
  // It renews `state`, which the heartbeats carry, about once a second.
  OverloadReporter(const NodeView& view, protocol::Overload& state, Store& store, const session::Clients& sessions,
                   RouterRequests& router_requests, const DiskCopies& disk_copies, const MoveWalk& move_walk)
      : view_(view),
        state_(state),
        store_(store),
        sessions_(sessions),
        router_requests_(router_requests),
        disk_copies_(disk_copies),
        move_walk_(move_walk) {}

  // REQUIRES: the Clients have begun the turn.
  void begin_turn(const Now& now) {
    if (watch_.begin_turn(now)) report();
  }

 private:
  void report();

  const NodeView& view_;
  protocol::Overload& state_;
  Store& store_;
  const session::Clients& sessions_;
  RouterRequests& router_requests_;
  const DiskCopies& disk_copies_;
  const MoveWalk& move_walk_;
  session::OverloadWatch watch_{sessions_};
};

}  // namespace chainring::node
