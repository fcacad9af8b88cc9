// Ranks keys for the LRU and LFU policies [cold-first]. docs/design/eviction.md gives the reasons.
//
// A key's coldness is its idle time, times the square root of its size, divided by a weight for its reuses. The newest
// keys, which fill 1/64 to 1/32 of the cache, go last. A use among them is no reuse, because a client that stores a
// value and reads it at once has used it once.
//
// The weight adapts to the load. It grows with each hit that plain LRU would have missed, and shrinks with each miss
// that plain LRU would have hit. At its least the ranking is that of plain LRU.
//
// The history of evicted keys can take 1/32 of the memory at once. The member then serves on above maxmemory while it
// evicts.
//
// Deterministic. Thread-safety: none. Times are in milliseconds of the wall clock.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "engine/eviction/coldness.h"
#include "engine/eviction/evicted_keys.h"

namespace chainring::engine {

class Ranking {
 public:
  static constexpr uint8_t kReusesMax = 3;
  using Uses = EvictedKeys::Key;
  // The size of the cache.
  struct Stored {
    uint64_t keys;
    uint64_t bytes;
  };

  // Forgets all that was learned. No stored key is among the newest afterwards.
  void reset(Millis now);
  // Sizes the history of evicted keys for a head of so many keys.
  void fit_history(uint64_t headed_keys, Stored stored);

  // These two return the key's reuses. Only a head `learns`, because other members do not see all uses.
  [[nodiscard]] uint8_t after_use(Uses before, Millis now, uint64_t stored_keys, bool learns);
  [[nodiscard]] uint8_t after_insert(uint64_t hash, uint64_t bytes, Millis now, Stored stored);
  void note_eviction(uint64_t hash, Uses uses) { evicted_.add(hash, uses); }

  [[nodiscard]] Coldness coldness(Uses uses, uint64_t bytes, Millis now) const;
  [[nodiscard]] uint64_t memory_bytes() const { return evicted_.memory_bytes(); }

 private:
  // In doublings: a key with one, two or three reuses may be idle 64, 128 or 256 times as long as one without.
  static constexpr double kWeightMax = 6;

  void count_distinct(Millis used_at, Millis now, uint64_t stored_keys);
  [[nodiscard]] bool lru_would_keep(Millis used_at, Millis now) const;
  void learn(double direction);

  EvictedKeys evicted_;
  double weight_ = kWeightMax;

  // Time is cut into periods in which 1/64 of the cache is inserted. The keys of the last two are the newest.
  Millis newest_from_ = 0;
  Millis period_from_ = 0;
  Stored inserted_{};  // in this period

  // Plain LRU keeps a key until as many distinct keys were used as the cache holds.
  Millis lru_keeps_ = 0;  // how long that took last time
  Millis counted_from_ = 0;
  uint64_t distinct_ = 0;
};

}  // namespace chainring::engine
