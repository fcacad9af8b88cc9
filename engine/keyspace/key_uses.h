// Records how keys are used, for eviction, OBJECT IDLETIME and OBJECT FREQ.
//
// An entry has 39 bits for that, Entry::usage(). From the lowest bit on:
//
//   under an LFU policy:   [1][reuses: 2][Redis' counter: 8][time of the last use, in 8 ms: 28]
//   under other policies:  [0][reuses: 2][time of the last use, in ms: 36]
//
// So idle times are right for 23 days under an LFU policy, and for two years otherwise. A key keeps its layout until
// its next use, and both layouts can be read under every policy.
//
// Thread-safety: none.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "engine/eviction/eviction.h"
#include "engine/eviction/ranking.h"
#include "engine/eviction/use_counter.h"
#include "engine/keyspace/entry.h"

namespace chainring::engine {

class KeyUses {
 public:
  void set(const EvictionSettings& settings);
  [[nodiscard]] EvictionPolicy policy() const { return policy_; }
  [[nodiscard]] uint64_t protected_bytes_max() const { return protected_bytes_max_; }
  [[nodiscard]] bool ranks() const { return ranks_; }
  // The time that uses are marked with.
  void set_clock(Millis now) { now_ = now; }
  [[nodiscard]] Millis clock() const { return now_; }
  // Whether the next uses are those of a head, which hears of all uses of its keys.
  void set_at_head(bool at_head) { at_head_ = at_head; }

  void note(Entry& entry, uint64_t stored_keys) {
    ranks_ ? note_ranked(entry, stored_keys) : entry.set_usage(static_cast<uint64_t>(now_) << kTimeShift);
  }
  void note_first(Entry& entry, uint64_t hash, Ranking::Stored stored);
  void note_kept(Entry& entry);  // a use that the ranking does not hear of [kept-keys]
  void note_eviction(const Entry& entry, uint64_t hash) { ranking_.note_eviction(hash, uses_of(entry)); }
  void fit_history(uint64_t headed_keys, Ranking::Stored stored) {
    if (ranks_) ranking_.fit_history(headed_keys, stored);
  }

  // `bytes` is the entry's memory. REQUIRES: the policy is one of LRU or LFU.
  [[nodiscard]] Coldness coldness(const Entry& entry, uint64_t bytes) const;

  // What users ask for, and what RESTORE sets.
  [[nodiscard]] uint32_t idle_seconds(const Entry& entry) const;
  void set_idle_seconds(Entry& entry, uint32_t idle) const;
  [[nodiscard]] uint32_t frequency(const Entry& entry) const;
  void set_frequency(Entry& entry, uint32_t count) const;

  [[nodiscard]] uint64_t memory_bytes() const { return ranking_.memory_bytes(); }

 private:
  static constexpr int kTimeShift = 3;

  void note_ranked(Entry& entry, uint64_t stored_keys);
  [[nodiscard]] uint32_t count_after_use(const Entry& entry);
  [[nodiscard]] Ranking::Uses uses_of(const Entry& entry) const;
  void mark(Entry& entry, uint8_t reuses, uint32_t count) const;

  Millis now_ = 0;
  EvictionPolicy policy_ = EvictionPolicy::noeviction;
  uint64_t protected_bytes_max_ = 0;
  bool ranks_ = false;  // the policy is one of LRU or LFU
  bool at_head_ = true;
  UseCounter counter_;
  Ranking ranking_;
  uint32_t chance_ = 1;  // a linear congruential generator's state: members need not agree on what is kept here
};

}  // namespace chainring::engine
