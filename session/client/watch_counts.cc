#include "session/client/watch_counts.h"

#include <algorithm>
#include <functional>

namespace chainring::session {

uint64_t WatchCounts::hash_of(uint8_t db, std::string_view key) { return std::hash<std::string_view>()(key) + db; }

WatchCounts::OfClient::~OfClient() {
  for (const uint64_t hash : hashes_) {
    const auto at = counts_->watchers_.find(hash);
    if (--at->second == 0) counts_->watchers_.erase(at);
  }
}

void WatchCounts::OfClient::add(WatchCounts& counts, std::span<const uint64_t> hashes) {
  counts_ = &counts;
  for (const uint64_t hash : hashes) {
    const auto at = std::lower_bound(hashes_.begin(), hashes_.end(), hash);
    if (at != hashes_.end() && *at == hash) continue;
    hashes_.insert(at, hash);
    ++counts.watchers_[hash];
  }
}

}  // namespace chainring::session
