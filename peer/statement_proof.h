// Shows new coordinators that a reply to RING TABLE comes from a node, unchanged. They cannot know whether the cluster
// had users, so a client could otherwise recover it without them [users-recovered].
//
// Thread-safety: pure functions.
#pragma once

#include "peer/peer_secrets.h"
#include "protocol/wire/messages.h"

namespace chainring::peer {

// A statement says that there were no users when it was signed, so it must not count for ever. This leaves time for an
// operator to read the plan, and for clocks to differ.
inline constexpr Millis kStatementAgeMsMax = 600 * kMillisPerSecond;

// The reply to RING TABLE for all other clients, once there are users.
inline constexpr std::string_view kOnlyBuiltInRecovers =
    "NOPERM this cluster has users, so only the built-in user may recover it; give `chainring recover` the peer secret "
    "in CHAINRING_PEER_SECRET";

// Gives the statement a proof for each accepted secret. `now` is the wall clock.
void sign_statement(protocol::TableStatement& statement, const PeerSecrets& secrets, Millis now);

// Whether one of its proofs fits one of the accepted secrets, and is recent.
[[nodiscard]] bool is_signed(protocol::TableStatement statement, const PeerSecrets& secrets, Millis now);

}  // namespace chainring::peer
