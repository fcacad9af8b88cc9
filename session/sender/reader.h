// Chooses the member of a chain to which a read goes.
//
// Thread-safety: pure function over the caller's values.
#pragma once

#include <cstddef>
#include <span>

#include "base/random.h"
#include "session/sender/lane.h"

namespace chainring::session {

// The nearest members get all reads, unless they are overloaded [nearest-copy]. A member is overloaded while it owes
// answers, and its last read took this much longer than that of a farther member that owes fewer.
inline constexpr Micros kOverloadedFrom = 10 * kMicrosPerMilli;

// Reads leave a silent member only in chains of this length, so that one member has not run them.
inline constexpr size_t kSparesOneFrom = 3;

// Among members that are equally near, it draws two and takes the one with less load, measured by the answers that it
// owes this router (Mitzenmacher, "The power of two choices in randomized load balancing", 2001). That is as good as
// looking at all members, and a slow member gets fewer reads. The head is preferred while it owes fewer answers than
// that member plus `locality`. The ring gives all heads about the same load. While that holds, each node reads its own
// slots, and not the memory of every slot of which it has a copy.
//
// Members that cannot be reached, are silent or are `but` are left out. nullptr when no member is left.
[[nodiscard]] Lane* choose_reader(std::span<Lane* const> chain, size_t locality, const Lane* but, Random& random);

}  // namespace chainring::session
