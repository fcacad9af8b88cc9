// How much of a node's memory the channels, patterns and prefixes of all clients may take [subscriptions-fit].
//
// The limit includes the copies that the node's own clients and its inner router have, and has a reserve for clients
// with few subscriptions. A process adds only what fits into the smallest part that it has heard of, and asks the nodes
// again before it refuses a name. A node that has just joined or shrunk may get more than 3/4 of its maxmemory. It then
// names a limit for each process, which closes its largest subscribers. Before cluster version 36, nodes name no room,
// and a full list is one frame.
//
// Thread-safety: pure functions. Units: bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/settings/memory_budget.h"
#include "protocol/wire/load_messages.h"

namespace chainring::node {

// A node that is full of keys still takes this much, because Redis never refuses a subscription.
inline constexpr uint64_t kListenerBytesAlwaysAllowed = 1 << 20;

struct ListenerShares {
  uint64_t any = 0;    // beyond this, only clients with few subscriptions get more
  uint64_t small = 0;  // beyond this, nobody does
  uint64_t most = 0;   // beyond this, subscribers are closed. Only a new or shrunken node can have so many.
};

// Subscriptions displace the keys that can be evicted, up to half of `maxmemory`, which is 0 for no limit.
[[nodiscard]] inline ListenerShares listener_shares(uint64_t maxmemory, const protocol::StoredBytes& stored,
                                                    const MemoryBudget& budget) {
  constexpr uint64_t kLeast = kListenerBytesAlwaysAllowed;
  const uint64_t half = std::max(maxmemory == 0 ? static_cast<uint64_t>(budget.subscriptions) : maxmemory / 2, kLeast);
  ListenerShares shares{half, half + half / 8, half + half / 2};
  if (maxmemory == 0) return shares;
  const uint64_t lasting = stored.all - std::min(stored.all, stored.evictable);
  shares.any = std::clamp(stored.usable - std::min(stored.usable, lasting), kLeast, shares.any);
  shares.small = std::clamp(maxmemory - std::min(maxmemory, lasting), shares.any + kLeast / 8, shares.small);
  return shares;
}

// The highest limit on each of the sizes with which they add up to at most `total`.
[[nodiscard]] inline uint64_t fair_limit(std::vector<uint64_t> sizes, uint64_t total) {
  std::ranges::sort(sizes);
  for (size_t at = 0; at < sizes.size(); total -= sizes[at++]) {
    if (const uint64_t share = total / (sizes.size() - at); sizes[at] > share) return share;
  }
  return UINT64_MAX;
}

}  // namespace chainring::node
