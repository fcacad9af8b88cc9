// The pre-shared key with which the processes of a cluster encrypt their links [peers-by-key].
//
// Thread-safety: safe.
#pragma once

#include <array>
#include <string>
#include <string_view>

namespace chainring::io {

// The name of every peers' key begins with this text, so that an acceptor can tell a peer by its first packet.
inline constexpr std::string_view kPeerKeyNamePrefix = "chainring-peer-key:";

struct PeerKey {
  std::string name;  // is sent in the clear, and tells the acceptor which of its secrets is meant
  std::array<unsigned char, 32> bytes{};
};

// Processes with the same secret derive the same key, whatever their release.
[[nodiscard]] PeerKey derive_peer_key(std::string_view secret);

}  // namespace chainring::io
