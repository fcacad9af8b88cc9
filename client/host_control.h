// The requests that `chainring host` answers on its control socket (client/control_socket.h).
// Thread-safety: constants.
#pragma once

namespace chainring::client {

inline constexpr char kHostSocketName[] = "host.sock";

// The reply is an array with the address of each listed host's node, as "host:port". This host comes first, and has
// its node's name before that, as "name=host:port".
inline constexpr char kHostNodesRequest[] = "NODES";

// The host replaces its coordinator by an empty one, which forms a group by itself and waits for a recovery
// [survivor-recovers]. The reply is the address of that coordinator.
inline constexpr char kHostNewGroupRequest[] = "NEW-GROUP";

// The reply is the generation of the cluster that the host has saved in its identity.
inline constexpr char kHostGenerationRequest[] = "GENERATION";

}  // namespace chainring::client
