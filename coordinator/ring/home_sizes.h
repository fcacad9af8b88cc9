// How much of the data is at home, and how much should be (docs/design/growth.md).
//
// With an even load, a member would hold the fraction r of all data. The share of the home is 0.8 r, which leaves room
// to grow. It is at most 1.5 (1 - r), because a member outside the home takes only one copy of each spread key. Nothing
// is spread for a gain of less than an eighth of the home, or while the home has less than 4 MiB and 1/16 of maxmemory
// [spread-by-size].
//
// Thread-safety: pure functions over the caller's values. Units: bytes of one copy.
#pragma once

#include <optional>

#include "coordinator/ring/candidates.h"
#include "coordinator/ring/memory_forecast.h"

namespace chainring::coordinator {

struct HomeSizes {
  uint64_t home = 0;      // in a cluster without a home, all keys count here
  uint64_t all = 0;       // at least `home`
  uint64_t capacity = 0;  // the least maxmemory in the chain of the home; 0: there is no limit

  // So few bytes are worth neither spreading nor balancing.
  [[nodiscard]] bool is_negligible(uint64_t bytes) const;
  // What TargetEntry::home_permille should be after this fraction of the home has been spread.
  [[nodiscard]] uint16_t permille_after(double fraction) const;
};

// Returns nullopt until a running member of the home has reported. REQUIRES: there are ranges.
[[nodiscard]] std::optional<HomeSizes> home_sizes(const RingState& ring, const MemoryByMember& memory);

// The fraction of all data that may stay at home without wasting memory [spread-by-size]. It is nullopt if the running
// members of the target make up only one chain. REQUIRES: there are ranges.
[[nodiscard]] std::optional<double> home_share(const RingState& ring, const WorkerCounts& workers);

// Whether the change in progress adds a member or lowers `copies`, and leaves more running members than a chain has.
[[nodiscard]] bool outgrows_one_chain(const RingState& ring, const WorkerCounts& workers);

// `traits` has the protocol::NodeTrait bits of all members [cluster-clients-spread].
[[nodiscard]] inline bool has_cluster_clients(uint8_t traits) {
  return (traits & protocol::kWasAskedForSlots) != 0 && (traits & protocol::kServesDirectKeys) != 0;
}

// Whether there is one copy of each key, no node has a log, and each may evict all its keys [pure-cache].
[[nodiscard]] bool is_pure_cache(const RingState& ring, const MemoryByMember& memory);

}  // namespace chainring::coordinator
