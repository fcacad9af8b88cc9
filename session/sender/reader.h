// Chooses the member of a chain to which a read goes.
//
// Thread-safety: none. The choice is remembered in the lanes.
#pragma once

#include <cstddef>
#include <span>

#include "base/random.h"
#include "session/sender/lane.h"

namespace chainring::session {

// **[nearest-copy]** The nearest members get all reads, unless they are overloaded. A member is overloaded while it
// owes answers, and its last read took this much longer than that of a farther member that owes fewer. The nearest
// members are those with the router's failure-host, or else those with its failure-zone. An idle member owes nothing,
// so it is always tried again.
inline constexpr Micros kOverloadedFrom = 10 * kMicrosPerMilli;

// Reads leave a silent member only in chains of this length, so that one member has not run them.
inline constexpr size_t kSparesOneFrom = 3;

// A member is busy while it owes answers, and its last read has waited this long [stay-with-one].
inline constexpr Micros kBusyFrom = kMicrosPerMilli;

// **[stay-with-one]** Among members that are equally near, it stays with its last choice, so that reads wake only one
// process. It chooses again when that member is busy, or owes `locality` answers.
//
// It then draws two and takes the one that owes this router fewer answers (Mitzenmacher, "The power of two choices in
// randomized load balancing", 2001). With `prefers_head`, it takes the head while that owes fewer than this member plus
// `locality`. So under full load each node reads its own slots, and not the memory of all its copies.
//
// Members that cannot be reached, are silent or are `but` are left out. nullptr when no member is left.
[[nodiscard]] Lane* choose_reader(std::span<Lane* const> chain, size_t locality, const Lane* but, Random& random,
                                  bool prefers_head = true);

}  // namespace chainring::session
