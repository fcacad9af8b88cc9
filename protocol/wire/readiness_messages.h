// The leader's verdict on whether a node or a router is ready (docs/design/probes.md). It is a part of each grant.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace chainring::protocol {

struct Readiness {
  enum class State : uint8_t {
    ready,
    undecided,       // the leader has not placed the node's slots yet, or the router has had no cluster map
    outside,         // the node is not about to be in the ring; with `join yes`, `missing` slots lack copies
    awaits_place,    // the node has `join yes`, and is not in the ring yet
    copies,          // the node lacks `missing` of its slots
    copies_paused,   // the same, and an operator has paused all moves
    lacks_room,      // the same, and the node has no memory for them
    was_absent,      // the node has just come back, and its chains may have gone on without it
    excluded,        // another process cannot reach the node [gray-failure]
    no_router_link,  // no router reaches the node
    misses_node,     // the router does not reach the node `member`, but another router does
  };
  State state = State::ready;
  uint16_t missing = 0;
  uint16_t slots = 0;  // that the target gives to the node
  MemberId member = kNoMember;

  void fields(auto& a) { a(state, missing, slots, member); }
  friend bool operator==(const Readiness&, const Readiness&) = default;
};

}  // namespace chainring::protocol
