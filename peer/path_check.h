// Checks that a network path carries large packets [large-packets]. A path with a wrong MTU passes handshakes and
// pings, and then blocks the connection for good at its first large frame. So the check sends a padded ping, as path
// MTU discovery does (RFC 4821), and the answer is padded too.
//
// **[large-packets]** After a link to a node has fallen silent, a new connection is used only when that ping has
// crossed it in both directions. If it makes no progress for a lease, the link is *stalled*, and handshakes no longer
// count as signs of life. The process then sends one such ping on its other links, which shows whether its own host is
// at fault. A router skips the check if it reaches no node and no other router does better, because small requests
// still work.
//
// Thread-safety: none; the functions use only their arguments.
#pragma once

#include <string_view>

#include "base/world/transport.h"
#include "protocol/wire/frame.h"

namespace chainring::peer {

// This is more than a jumbo frame holds, and less than TCP sends in its first round trip.
inline constexpr size_t kLargePingBytes = size_t{10} << 10;

// REQUIRES: `type` is large_ping or large_pong.
void send_padded(Transport& transport, ConnId conn, protocol::FrameType type);

enum class PathCheck {
  waits,
  advances,  // bytes are getting through, so the path may just be thin
  passed,
  failed,
};

// `input` is all that has arrived since the handshake. Call this whenever it has grown.
[[nodiscard]] PathCheck check_path(std::string_view input);

}  // namespace chainring::peer
