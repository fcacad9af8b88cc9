// Redis' eviction policies by name. One algorithm of our own stands behind LRU and LFU (engine/eviction/ranking.h).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include "base/random.h"
#include "base/time.h"
#include "engine/eviction/coldness.h"

namespace chainring::engine {

enum class EvictionPolicy : uint8_t {
  noeviction = 0,
  allkeys_lru = 1,
  volatile_lru = 2,  // volatile: only keys with a deadline
  allkeys_lfu = 3,
  volatile_lfu = 4,
  allkeys_random = 5,
  volatile_random = 6,
  volatile_ttl = 7,  // those with the earliest deadlines first
};
// Redis' settings of these names.
struct EvictionSettings {
  EvictionPolicy policy = EvictionPolicy::noeviction;
  uint32_t samples = 5;  // twice as many keys are sampled for each one that is evicted
  uint32_t lfu_log_factor = 10;
  uint32_t lfu_decay_minutes = 1;
  bool compresses = true;  // `compress-strings`
  // All protected keys are spared while they take at most so many bytes together [protected-keys].
  uint64_t protected_bytes_max = UINT64_MAX;
};

// Protected keys are spared up to one part in so many of maxmemory.
inline constexpr uint64_t kProtectedParts = 16;

// A sum over protected keys.
struct ProtectedKeys {
  uint64_t keys = 0;
  uint64_t expiring = 0;  // those with a TTL
  uint64_t bytes = 0;

  void operator+=(const ProtectedKeys& more) {
    keys += more.keys;
    expiring += more.expiring;
    bytes += more.bytes;
  }
  void operator-=(const ProtectedKeys& fewer) {
    keys -= fewer.keys;
    expiring -= fewer.expiring;
    bytes -= fewer.bytes;
  }
};

[[nodiscard]] std::string_view policy_name(EvictionPolicy policy);  // "allkeys-lru"
[[nodiscard]] std::optional<EvictionPolicy> parse_policy(std::string_view name);
[[nodiscard]] constexpr bool spares_keys_without_deadline(EvictionPolicy policy) {
  return policy == EvictionPolicy::volatile_lru || policy == EvictionPolicy::volatile_lfu ||
         policy == EvictionPolicy::volatile_random || policy == EvictionPolicy::volatile_ttl;
}
[[nodiscard]] constexpr bool uses_recency(EvictionPolicy policy) {
  return policy == EvictionPolicy::allkeys_lru || policy == EvictionPolicy::volatile_lru;
}
[[nodiscard]] constexpr bool counts_frequency(EvictionPolicy policy) {
  return policy == EvictionPolicy::allkeys_lfu || policy == EvictionPolicy::volatile_lfu;
}
[[nodiscard]] constexpr bool ranks_by_use(EvictionPolicy policy) {
  return uses_recency(policy) || counts_frequency(policy);
}

// The coldness of a key with this TTL. REQUIRES: !ranks_by_use(policy).
[[nodiscard]] Coldness unranked_coldness(EvictionPolicy policy, Millis ttl, Random& random);

}  // namespace chainring::engine
