// The moment for a fault: a node dies while it sends a message that others rest on. Then those may have heard of
// something that the members who were to keep it have not.
//
// Thread-safety: none; plain state.
#pragma once

#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/time.h"
#include "protocol/wire/frame.h"
#include "tests/sim/world.h"

namespace chainring::sim {

class LastWords {
 public:
  // Waits for a while until the node sends a message of a random type.
  void expect(HostId node, Random& random, Micros now);
  // Whether these are what was expected. `outputs`: of one turn, by stream; only with several can some be lost.
  [[nodiscard]] bool are(HostId node, const std::vector<std::string_view>& outputs, Micros now) const;
  void forget() { until_ = 0; }

 private:
  HostId node_ = 0;
  protocol::FrameType type_{};
  Micros until_ = 0;
};

}  // namespace chainring::sim
