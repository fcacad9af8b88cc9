// A resent write that only asks for its outcome [rerouted-in-order].
//
// A router sends it when the keys of the write have had another slot since it was first sent. If the write has run, the
// head repeats its answer. Otherwise the head answers ReplyStatus::misplaced, even if the keys are in its slot again,
// because an earlier request of the same client may have left for the other slot. Nodes of wire version 33 take it for
// an ordinary retry.
#pragma once

#include "protocol/wire/messages.h"

namespace chainring::protocol {

// These flags do not occur together in other requests.
inline constexpr uint16_t kOutcomeQuery = kRequestResent | kRequestAnyMember;

}  // namespace chainring::protocol
