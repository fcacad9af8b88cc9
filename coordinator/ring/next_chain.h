// The chains through which a slot passes when it cannot go to its target in one step [repair-first,
// second-before-third, tail-stays].
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <functional>

#include "coordinator/ring/candidates.h"

namespace chainring::coordinator {

// The members of `wanted` that are not in `chain`.
[[nodiscard]] ring::Chain newcomers_of(const ring::Chain& wanted, const ring::Chain& chain);

// Whether one of these chains has a member that neither holds nor copies any slot yet.
[[nodiscard]] bool has_joining_member(const RingState& ring, const std::vector<IntendedRun>& runs);

// The chain that can follow `chain` on the way to `target`. A member of the target that is not available holds up only
// the copies that it is to get. If other members can add copies meanwhile, they do so, and the present members stay in
// the places of the unavailable ones. Otherwise the result is `target`.
[[nodiscard]] ring::Chain reachable_target(const RingState& ring, const WorkerCounts& workers, const ring::Chain& chain,
                                           const ring::Chain& target,
                                           const std::function<bool(MemberId)>& is_available);

// The members of `wanted` that may get the second copy of a slot that only `holder` has [copies-apart].
// REQUIRES: the ring knows all these members.
[[nodiscard]] ring::Chain second_holders(const RingState& ring, MemberId holder, const ring::Chain& wanted);

// Moves the tail of `chain` to the end of `wanted`, if it is a member of that.
void keep_tail(const ring::Chain& chain, ring::Chain& wanted);

}  // namespace chainring::coordinator
