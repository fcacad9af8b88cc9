// Decides which nodes enter and leave the ring without an operator (docs/design/scaling.md).
#pragma once

#include "coordinator/state/ring_state.h"

namespace chainring::coordinator {

class Scaler {
 public:
  // Whether the leader is going to add this member, which has `join yes` and no place, without an operator.
  [[nodiscard]] bool will_add(const RingState& ring, const Member& member) const {
    return ring.founded() && !member.placed;
  }
};

}  // namespace chainring::coordinator
