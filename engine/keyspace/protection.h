// Decides which protected keys eviction spares when they exceed their share of the memory [locks-outlast-values].
//
// Locks are small and few, and cached values are large or many. So the large keys lose their protection. Then the
// groups of similar keys that take the most memory lose it, until the rest fits into the share. The groups are
// estimated from a sample, so writes do not pay for them.
//
// Keys are *similar* if they have the same database and type, if their uncompressed sizes round up to the same power of
// two, and if their names begin alike. Names are compared in their first eight words, without ids. A key belongs to the
// longest beginning that at least 1/256 of the keys share. So user:17:busy is not in the group of user:17, and
// page:about-us is in the group of all page: keys. Keys whose names have nothing in common are grouped without their
// names. A group that the sample misses is rare, and stays protected.
//
// Deterministic. Thread-safety: none. Lifetime: the store must outlive it.
#pragma once

#include <cstdint>
#include <span>
#include <unordered_map>
#include <unordered_set>

#include "base/random.h"
#include "base/time.h"
#include "engine/keyspace/key_sample.h"
#include "engine/keyspace/key_store.h"

namespace chainring::engine {

// A key that takes more memory than this without compression is large.
inline constexpr uint64_t kSmallProtectedBytesMax = 1024;

class Protection {
 public:
  explicit Protection(const KeyStore& store) : store_(store) {}

  // Renews the estimate if it is needed and old. That usually takes less than a millisecond.
  void update();
  // Eviction has sampled so many keys. The estimate ages with them, because a small cache can turn over very fast.
  void note_sampled(uint64_t keys) { keys_until_update_ -= static_cast<int64_t>(keys); }

  // These two answer by the last estimate.
  [[nodiscard]] bool spares(uint8_t db, const Entry& entry) const {
    return entry.is_protected() && (store_.spares_protected() || spares_beyond_share(db, entry));
  }
  [[nodiscard]] bool spares_all_small_keys() const { return store_.spares_protected() || unprotected_.empty(); }

 private:
  using GroupId = uint64_t;  // a hash of what its keys have in common

  [[nodiscard]] bool spares_beyond_share(uint8_t db, const Entry& entry) const;
  [[nodiscard]] GroupId group_of(uint8_t db, const Entry& entry) const;
  // Takes the protection from the largest groups of these keys, until the others have at most `bytes_max`.
  void limit_groups(std::span<const SampledKey> small_keys, uint64_t bytes_max);

  const KeyStore& store_;
  SeededRandom random_{1};
  Millis updated_at_ = 0;
  int64_t keys_until_update_ = 0;
  std::unordered_map<GroupId, uint32_t> sampled_keys_;  // that match each group; its size is limited by the sample
  std::unordered_set<GroupId> unprotected_;
};

// The keys that the store's policy chooses its victims from.
[[nodiscard]] inline Sampled sampled_by_policy(const KeyStore& store) {
  return spares_keys_without_deadline(store.uses().policy()) ? Sampled::expiring_keys : Sampled::evictable_keys;
}

}  // namespace chainring::engine
