// How other processes can tell that a router runs inside a node [pair-restarts-once]. The router derives its
// incarnation from the node's, so no message needs a field for it. The formula is a part of the wire protocol.
//
// Thread-safety: pure.
#pragma once

#include "base/ids.h"

namespace chainring::peer {

// The factor is odd, so different nodes get different results, and none gets 0.
[[nodiscard]] constexpr Incarnation router_inside(Incarnation node) { return node * 0x9e3779b97f4a7c15; }
// The inverse. For a router in a process of its own, no node has the result.
[[nodiscard]] constexpr Incarnation node_around(Incarnation router) { return router * 0xf1de83e19937733d; }
static_assert(node_around(router_inside(1)) == 1);

}  // namespace chainring::peer
