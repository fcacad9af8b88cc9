// The chains through which a slot passes when it cannot go to its target in one step [repair-first,
// second-before-third, tail-stays].
//
// **[repair-first]** An unavailable member of the target delays only the copies that it is meant to receive. A member
// that is still loading its old log is unavailable in this sense, and the status says that the slots wait for that
// load.
//
// **[second-before-third]** A slot with one copy gets one learner, in another zone or on another host if possible. Its
// holder begins no third copy while it has second ones to send. That halves the time in which one more failure would
// lose data. Copies that only wait to settle [logged-before-joining] hold up no others. A second copy that has settled
// never waits for an unfinished third one. See also Mover::kQuickRepair.
//
// **[tail-stays]** A move to a chain that is still shorter than its target keeps the old tail at the end. Learners copy
// from the tail, and only an old member has the records that the next returning node has missed [missed-records].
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
