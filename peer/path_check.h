// Checks that a network path carries large packets [large-packets]. A path with a wrong MTU passes handshakes and
// pings, and then blocks the connection for good at its first large frame. So the check sends a padded ping, as path
// MTU discovery does (RFC 4821), and the answer is padded too.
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
