// What the caches of clients hold, and since when each of these values is known to be stale. A value is stale once a
// call that began after it was current has written or read another value, or once its TTL has certainly ended. All
// times are the world's.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"

namespace chainring::sim {

class CacheBook {
 public:
  using Value = std::optional<std::string>;  // nullopt: the key is absent
  // An acknowledged write or an answered read. The key had this value at some moment of the call.
  struct Sighting {
    Value value;
    Micros called = 0;
    Micros returned = 0;
  };
  struct Held {
    Value value;
    Micros since = 0;
    Micros current_by = 0;  // the key had got this value by then
    Micros stale_from = kNever;
  };
  using Cache = std::map<std::string, Held>;  // by key

  // No two writes have the same value. `values_return`: a replaced value can still come back, as by SWAPDB.
  CacheBook(size_t caches, bool values_return) : caches_(caches), values_return_(values_return) {}

  // REQUIRES: `sighting.returned` is now.
  void note(const std::string& key, const Sighting& sighting);
  void note_expiry(const std::string& key, const std::string& value, Micros gone_by);

  void hold(size_t cache, const std::string& key, const Value& value, Micros now);
  bool drop(size_t cache, const std::string& key) { return caches_[cache].erase(key) != 0; }  // whether it was held
  void drop_all(size_t cache) { caches_[cache].clear(); }

  [[nodiscard]] bool holds(size_t cache, const std::string& key) const { return caches_[cache].contains(key); }
  // The entry that has been stale for the longest time, or nullptr. It is valid until the next change.
  [[nodiscard]] const Cache::value_type* stalest(size_t cache, Micros now) const;
  [[nodiscard]] uint64_t values_held() const { return values_held_; }  // so far

 private:
  std::vector<Cache> caches_;
  const bool values_return_;
  std::map<std::string, std::vector<Sighting>> sightings_;  // by key, in the order of their replies
  std::map<std::string, Micros> gone_by_;                   // by value
  uint64_t values_held_ = 0;
};

}  // namespace chainring::sim
