// The pre-shared key with which the processes of a cluster encrypt their links [peers-by-key].
//
// The dialler demands a valid certificate, trusts no authority, and afterwards checks that the key was used. Otherwise
// OpenSSL would accept a server that shows any certificate. It offers only TLS_AES_128_GCM_SHA256, because with a suite
// of another hash function the acceptor would ignore the key. It offers one key. When that is refused, it connects
// again at once with the key of the previous secret, so `chainring secret` works as it does without TLS.
//
// A relayed link consists of two connections, and each follows the setting of the process that dials it. The parent of
// a node sends its exit notices in the same way.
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
