// How much a router gathers from its nodes for one reply [reply-fits].
//
// Thread-safety: pure functions. Units: bytes.
#pragma once

#include <algorithm>

#include "router/operation/operation.h"

namespace chainring::router {

[[nodiscard]] inline size_t gathered_bytes_max(const Services& services) {
  const auto budget = static_cast<size_t>(services.clients.env().settings.memory_budget().one_client());
  return std::min(budget, protocol::kReplyBytesMax);
}

}  // namespace chainring::router
