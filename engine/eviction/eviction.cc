#include "engine/eviction/eviction.h"

#include <algorithm>
#include <iterator>

namespace chainring::engine {
namespace {

constexpr std::string_view kPolicyNames[] = {"noeviction",   "allkeys-lru",    "volatile-lru",    "allkeys-lfu",
                                             "volatile-lfu", "allkeys-random", "volatile-random", "volatile-ttl"};

}  // namespace

std::string_view policy_name(EvictionPolicy policy) { return kPolicyNames[static_cast<size_t>(policy)]; }

std::optional<EvictionPolicy> parse_policy(std::string_view name) {
  const auto* const found = std::find(std::begin(kPolicyNames), std::end(kPolicyNames), name);
  if (found == std::end(kPolicyNames)) return std::nullopt;
  return static_cast<EvictionPolicy>(found - std::begin(kPolicyNames));
}

Coldness unranked_coldness(EvictionPolicy policy, Millis ttl, Random& random) {
  if (policy != EvictionPolicy::volatile_ttl) return static_cast<Coldness>(random.below(kColdnessPerDoubling));
  return doublings_of(UINT64_MAX) - doublings_of(static_cast<uint64_t>(std::max<Millis>(ttl, 0)));
}

}  // namespace chainring::engine
