// What is remembered of keys that were evicted lately, for when they come back: 16 bits of their hash, and their stamp
// (engine/keyspace/key_uses.h). A newer key takes the place of an older one.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>

#include "base/random.h"

namespace chainring::engine {

class EvictedKeys {
 public:
  // Begins anew. The kernel clears the memory when it is first used, so that nobody waits for it as a whole.
  void set_places(uint64_t count) {
    places_.reset(count == 0 ? nullptr : static_cast<Place*>(std::calloc(count, sizeof(Place))));
    count_ = places_ == nullptr ? 0 : count;
  }
  [[nodiscard]] uint64_t places() const { return count_; }
  [[nodiscard]] uint64_t memory_bytes() const { return count_ * sizeof(Place); }

  // REQUIRES: places() > 0, stamp != 0.
  void add(uint64_t hash, uint16_t stamp) { place(hash) = {tag(hash), stamp}; }
  // Forgets the key, which is stored again.
  std::optional<uint16_t> take(uint64_t hash) {
    if (count_ == 0) return std::nullopt;
    Place& found = place(hash);
    if (found.stamp == 0 || found.tag != tag(hash)) return std::nullopt;
    const uint16_t stamp = found.stamp;
    found = {};
    return stamp;
  }
  // What is in a random place. REQUIRES: places() > 0.
  [[nodiscard]] std::optional<uint16_t> any(Random& random) const {
    const Place& drawn = places_[random.below(count_)];
    return drawn.stamp == 0 ? std::nullopt : std::optional(drawn.stamp);
  }

 private:
  struct Place {
    uint16_t tag = 0;
    uint16_t stamp = 0;  // 0: free
  };
  [[nodiscard]] static uint16_t tag(uint64_t hash) { return static_cast<uint16_t>(hash); }
  [[nodiscard]] Place& place(uint64_t hash) {
    return places_[static_cast<uint64_t>((static_cast<unsigned __int128>(hash) * count_) >> 64)];
  }

  struct Free {
    void operator()(Place* places) const { std::free(places); }
  };
  std::unique_ptr<Place[], Free> places_;
  uint64_t count_ = 0;
};

}  // namespace chainring::engine
