// Says which reads at a member are reported to the head as uses of their keys [read-hints].
//
// Thread-safety: pure.
#pragma once

#include "protocol/command/command.h"

namespace chainring::node {

// As in Redis, asking whether a key exists, or for its type or TTL, does not save it from eviction.
[[nodiscard]] inline bool counts_as_use(const protocol::CommandSpec& read) {
  using Id = protocol::CommandId;
  return read.id != Id::exists && read.id != Id::type && read.id != Id::ttl && read.id != Id::pttl &&
         read.id != Id::expiretime && read.id != Id::pexpiretime;
}

}  // namespace chainring::node
