// When a router times out on a leading coordinator that does not answer. The next leader allows for that time.
#pragma once

#include <cstdint>

namespace chainring::peer {

// After so many heartbeats without any answer from the leader, a router tries the next coordinator.
inline constexpr int64_t kSilentHeartbeatsMax = 5;

}  // namespace chainring::peer
