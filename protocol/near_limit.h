// The margin around `maxmemory` on which nodes and coordinators have to agree. Thread-safety: constants.
#pragma once

#include <cstdint>

namespace chainring::protocol {

// A member is near its limit, and writes are refused, when less than one part in so many of it is free. A copy that
// has to fill a member may exceed the limit by as much [full-repairs].
inline constexpr uint64_t kNearLimitParts = 32;

}  // namespace chainring::protocol
