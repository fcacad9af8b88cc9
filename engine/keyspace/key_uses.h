// What is known of how keys are used, for eviction, OBJECT IDLETIME and OBJECT FREQ.
//
// An entry has two fields for it. `access` is what Redis has too: the second of the last use, or under an LFU policy a
// UseCounter. `worth` is a stamp of Recency, by which the LRU and LFU policies both choose: it has higher hit ratios
// than Redis' algorithms for either. It is 0 when the key was used last under another policy; then it is ranked by its
// idle time, behind all that have been used since.
//
// Thread-safety: none.
#pragma once

#include <cstdint>

#include "base/random.h"
#include "base/time.h"
#include "engine/eviction/evicted_keys.h"
#include "engine/eviction/eviction.h"
#include "engine/eviction/recency.h"
#include "engine/eviction/use_counter.h"
#include "engine/keyspace/entry.h"

namespace chainring::engine {

class KeyUses {
 public:
  void set(const EvictionSettings& settings);
  [[nodiscard]] EvictionPolicy policy() const { return policy_; }
  // The time that uses are marked with.
  void set_clock(Millis now) { seconds_ = static_cast<uint32_t>(now / 1000); }

  // A use of a key, when `keys` are stored.
  void note(Entry& entry, uint64_t keys);
  void note_first(Entry& entry, uint64_t hash, uint64_t keys);
  // The key goes. `any_worth` is that of a random key, and `keys` are those that eviction chooses from. REQUIRES: keys
  // > 0.
  void note_eviction(const Entry& entry, uint64_t hash, uint16_t any_worth, uint64_t keys, Random& random);

  // Greater for keys that shall stay. REQUIRES: the policy is one of LRU or LFU.
  [[nodiscard]] int64_t rank(const Entry& entry) const;

  // What users ask for and RESTORE sets. REQUIRES of the first two: counts_frequency(policy()) is false, of the others
  // that it is true.
  [[nodiscard]] uint32_t idle_seconds(const Entry& entry) const {
    return (seconds_ - entry.access()) & Entry::kAccessMask;
  }
  void set_idle_seconds(Entry& entry, uint32_t idle) const { entry.set_access(seconds_ - idle); }
  [[nodiscard]] uint32_t frequency(const Entry& entry) const;
  void set_frequency(Entry& entry, uint32_t count) const { entry.set_access(UseCounter::make(count, seconds_ / 60)); }

  [[nodiscard]] uint64_t memory_bytes() const { return evicted_.memory_bytes(); }

 private:
  [[nodiscard]] bool ranks() const { return uses_recency(policy_) || counts_frequency(policy_); }
  // Recency measures time by the keys that eviction chooses from. Before it has begun those are all.
  [[nodiscard]] uint64_t choice_of(uint64_t stored) const { return choice_ == 0 ? stored : choice_; }

  EvictionPolicy policy_ = EvictionPolicy::noeviction;
  UseCounter counter_;
  Recency recency_;
  EvictedKeys evicted_;
  uint64_t choice_ = 0;
  uint32_t seconds_ = 0;
  uint32_t chance_ = 1;  // a linear congruential generator's state: members need not agree on what is kept here
};

}  // namespace chainring::engine
