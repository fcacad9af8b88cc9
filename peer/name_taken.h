// The end of a process whose name belongs to another one that is running [new-incarnation].
// Thread-safety: a pure function.
#pragma once

#include <string_view>

#include "base/result.h"
#include "base/text.h"
#include "base/world/transport.h"
#include "peer/peer.h"

namespace chainring::peer {

[[nodiscard]] inline Status name_taken(const PeerIdentity& ours, const Address& holder) {
  const std::string_view role = role_name(ours.role);
  return {ErrorCode::already_exists,
          concat("the name ", ours.id, " belongs to the ", role, " at ", holder.host, ":", holder.port,
                 ", which is running: give each ", role, " a --name of its own, or stop that one first")};
}

}  // namespace chainring::peer
