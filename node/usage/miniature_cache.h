// A model of the cache at one size, for the followed keys only (Waldspurger and others, "Cache Modeling and
// Optimization using Miniature Simulations", 2017). It has no names and no values, and it evicts by the real policy
// [hit-curve].
//
// The model assumes that a client stores a key after it has missed it. So it stores a key at once when it misses what
// the real cache has hit. It ignores the write that follows when it hits what the real cache has missed.
//
// Deterministic. Thread-safety: none; one owner. Limits: a key takes about 50 bytes. Times are those of keys.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <deque>
#include <functional>

#include "engine/eviction/eviction.h"
#include "engine/eviction/ranking.h"
#include "protocol/wire/eviction_messages.h"

namespace chainring::node {

class MiniatureCache {
 public:
  struct Key {
    uint64_t id;  // its hash, with the database mixed into the high bits
    Millis used_at;
    Millis deadline;
    uint32_t bytes;
    Slot slot;
    uint8_t db;
    uint8_t reuses : 2;
    bool awaits_refill : 1;  // only the real cache has missed it
  };

  void set_limit(uint64_t bytes_max, const engine::EvictionSettings& settings);
  // Returns whether the key was there.
  bool apply(const protocol::FollowedUse& use);
  void erase_if(const std::function<bool(const Key&)>& goes);
  [[nodiscard]] size_t size() const { return keys_.size(); }

 private:
  void insert(uint64_t id, const protocol::FollowedUse& use);
  void touch(Key& key, const protocol::FollowedUse& use);
  void erase(size_t position);
  [[nodiscard]] bool evict_one(Millis now);

  std::deque<Key> keys_;
  boost::unordered_flat_map<uint32_t, uint32_t> positions_;  // by the high half of the id
  uint64_t bytes_ = 0;
  uint64_t bytes_max_ = 0;
  engine::EvictionSettings settings_;
  engine::Ranking ranking_;
  SeededRandom random_{1};
};

}  // namespace chainring::node
