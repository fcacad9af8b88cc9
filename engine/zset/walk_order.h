// The order in which TypeOps::walk() passes a large sorted set. As a rule it is that of the hashes, which stays valid
// while the set changes.
#pragma once

#include <cstdint>

namespace chainring::engine {

// With this as Place::minor, the walk goes by rank, from which a copy is built faster. REQUIRES: the set does not
// change during the walk.
inline constexpr uint64_t kZsetWalkByRank = 1;

}  // namespace chainring::engine
