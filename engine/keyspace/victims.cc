#include "engine/keyspace/victims.h"

#include <algorithm>

#include "engine/keyspace/key_sample.h"
#include "engine/table/hash_table_impl.h"

namespace chainring::engine {
namespace {

// A sample costs a pass over the slots, so it is drawn for several victims. A small cache gets few at a time, because
// they would not stay its coldest keys for long.
constexpr uint64_t kKeysPerVictim = 256, kVictimsMin = 8, kVictimsMax = 512;
constexpr uint64_t kSampledKeysMax = 32'768;
// The search for large values ends at a sample of this size, because a single huge key may never be found.
constexpr uint64_t kSampledKeysForLargeValues = 1024;

struct RankedKey {
  Coldness coldness;
  uint32_t index;  // in the sample
  uint64_t bytes;
  bool operator<(const RankedKey& other) const { return coldness < other.coldness; }
};

Coldness coldness_by_policy(const KeyUses& uses, const Entry& entry, uint64_t bytes, Random& random) {
  return ranks_by_use(uses.policy()) ? uses.coldness(entry, bytes)
                                     : unranked_coldness(uses.policy(), entry.deadline() - uses.clock(), random);
}

uint64_t mean_bytes(const KeyStore& store) {
  return (store.memory_bytes() - store.kept().bytes) / (store.keys() - store.kept().keys) + 1;
}

// Whether the sampled keys are far smaller than the average, which shows that a few other keys hold most of the memory.
bool lacks_large_values(const KeyStore& store, const std::vector<SampledKey>& sample) {
  uint64_t bytes = 0;
  for (const SampledKey& key : sample) bytes += key.entry->memory_bytes();
  return 4 * bytes < sample.size() * mean_bytes(store);
}

// A sample that lacks the large values, or has only protected or held keys, is drawn again, larger. Lowers `total` to
// about the number of evictable keys.
std::vector<SampledKey> sample_evictable(const KeyStore& store, Protection& protection,
                                         std::span<const protocol::SlotRange> slots, Sampled which, uint64_t& total,
                                         uint64_t wanted, Random& random, const HeldKeys& held) {
  for (;; wanted *= 4) {
    std::vector<SampledKey> sample = sample_keys(store, slots, which, total, wanted, random);
    if (wanted < std::min(total, kSampledKeysForLargeValues) && lacks_large_values(store, sample)) continue;
    if (store.protected_keys().keys == 0 && !held) return sample;
    const size_t drawn = sample.size();
    protection.note_sampled(drawn);
    protection.update();
    std::erase_if(sample, [&](const SampledKey& key) { return protection.spares(key.db, *key.entry); });
    if (held)
      std::erase_if(sample, [&](const SampledKey& key) { return held(key.slot, store.hash_of(key.entry->key())); });
    if (sample.empty() && wanted < std::min(total, kSampledKeysMax)) continue;
    total = total * sample.size() / std::max<size_t>(drawn, 1);
    return sample;
  }
}

}  // namespace

// The sample grows with the bytes that are needed. So it includes large values even when they are few among many keys.
Victims find_victims(const KeyStore& store, Protection& protection, std::span<const protocol::SlotRange> slots,
                     uint64_t bytes, uint32_t samples, Random& random, const HeldKeys& held) {
  const Sampled which = sampled_by_policy(store);
  uint64_t total = count_keys(store, slots, which);
  if (total == 0) return {};
  const uint64_t parts = 2 * uint64_t{samples};
  const uint64_t count =
      std::max(std::clamp(total / kKeysPerVictim, kVictimsMin, kVictimsMax), bytes / mean_bytes(store));
  const std::vector<SampledKey> sample = sample_evictable(
      store, protection, slots, which, total, std::min(std::min(count, total) * parts, kSampledKeysMax), random, held);
  if (sample.empty()) return {};

  std::vector<RankedKey> ranked;
  ranked.reserve(sample.size());
  uint64_t sampled_bytes = 0;
  for (const SampledKey& key : sample) {
    // A large sample does not stay in the nearest cache.
    if (const size_t ahead = ranked.size() + kLookedAheadMax; ahead < sample.size())
      __builtin_prefetch(sample[ahead].entry);
    const uint64_t entry_bytes = key.entry->memory_bytes();
    sampled_bytes += entry_bytes;
    ranked.push_back({coldness_by_policy(store.uses(), *key.entry, entry_bytes, random),
                      static_cast<uint32_t>(ranked.size()), entry_bytes});
  }
  Victims victims;
  victims.among_bytes = sampled_bytes / sample.size() * total;
  std::make_heap(ranked.begin(), ranked.end());
  // If the sample's bytes are in a few large keys that are hot, its small keys do not all become victims.
  const size_t victims_max = 2 * sample.size() / parts + 1;
  for (uint64_t taken = 0; taken * parts < sampled_bytes && victims.keys.size() < victims_max; ranked.pop_back()) {
    std::pop_heap(ranked.begin(), ranked.end());
    const RankedKey& coldest = ranked.back();
    const SampledKey& key = sample[coldest.index];
    victims.keys.push_back({store.hash_of(key.entry->key()), key.entry->usage(), coldest.coldness, key.slot, key.db});
    if (2 * taken * parts <= sampled_bytes) victims.typical = coldest.coldness;
    taken += coldest.bytes;
  }
  std::ranges::reverse(victims.keys);
  return victims;
}

const Entry* entry_of(const KeyStore& store, const Protection& protection, const Victim& victim) {
  const Entry* const found = store.find_by_hash({victim.hash, victim.slot, victim.db});
  if (found == nullptr || found->usage() != victim.usage) return nullptr;
  if (store.is_kept(victim.db, found->key())) return nullptr;
  if (protection.spares(victim.db, *found)) return nullptr;
  return spares_keys_without_deadline(store.uses().policy()) && !found->has_deadline() ? nullptr : found;
}

}  // namespace chainring::engine
