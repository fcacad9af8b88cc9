#include "session/client/watch_counts.h"

#include <functional>

namespace chainring::session {

uint64_t WatchCounts::hash_of(uint8_t db, std::string_view key) { return std::hash<std::string_view>()(key) + db; }

WatchCounts::OfClient::~OfClient() {
  if (hashes_ == nullptr) return;
  for (const uint64_t hash : *hashes_) {
    const auto at = counts_->watchers_.find(hash);
    if (--at->second == 0) counts_->watchers_.erase(at);
  }
}

void WatchCounts::OfClient::add(WatchCounts& counts, std::span<const uint64_t> hashes) {
  counts_ = &counts;
  if (hashes_ == nullptr) hashes_ = std::make_unique<boost::unordered_flat_set<uint64_t>>();
  for (const uint64_t hash : hashes) {
    if (hashes_->insert(hash).second) ++counts.watchers_[hash];
  }
}

}  // namespace chainring::session
