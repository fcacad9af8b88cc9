#include "tests/sim/caches/cache_book.h"

#include <algorithm>

namespace chainring::sim {

void CacheBook::note(const std::string& key, const Sighting& sighting) {
  sightings_[key].push_back(sighting);
  for (Cache& cache : caches_) {
    const auto entry = cache.find(key);
    if (entry == cache.end()) continue;
    Held& held = entry->second;
    if (sighting.called > held.current_by && sighting.value != held.value)
      held.stale_from = std::min(held.stale_from, sighting.returned);
  }
}

void CacheBook::note_expiry(const std::string& key, const std::string& value, Micros gone_by) {
  gone_by_[value] = gone_by;
  for (Cache& cache : caches_) {
    const auto entry = cache.find(key);
    if (entry != cache.end() && entry->second.value == value)
      entry->second.stale_from = std::min(entry->second.stale_from, gone_by);
  }
}

void CacheBook::hold(size_t cache, const std::string& key, const Value& value, Micros now) {
  ++values_held_;
  Held held = {.value = value, .since = now, .current_by = now};
  if (value && gone_by_.contains(*value)) held.stale_from = std::max(now, gone_by_.at(*value));
  if (value && !values_return_) {
    for (const Sighting& earlier : sightings_[key]) {
      if (earlier.value == value) held.current_by = std::min(held.current_by, earlier.returned);
      if (earlier.value != value && earlier.called > held.current_by) held.stale_from = now;
    }
  }
  caches_[cache][key] = held;
}

const CacheBook::Cache::value_type* CacheBook::stalest(size_t cache, Micros now) const {
  const auto found =
      std::ranges::min_element(caches_[cache], {}, [](const auto& entry) { return entry.second.stale_from; });
  return found != caches_[cache].end() && found->second.stale_from <= now ? &*found : nullptr;
}

}  // namespace chainring::sim
