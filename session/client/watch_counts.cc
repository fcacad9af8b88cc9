#include "session/client/watch_counts.h"

#include <functional>

#include "base/check.h"

namespace chainring::session {

uint64_t WatchCounts::hash_of(uint8_t db, std::string_view key) { return std::hash<std::string_view>()(key) + db; }

WatchCounts::OfClient::~OfClient() {
  if (keys_ == nullptr) return;
  WatchCounts& counts = *keys_->counts;
  for (const uint64_t hash : keys_->compared) {
    const auto at = counts.watchers_.find(hash);
    if (--at->second == 0) counts.watchers_.erase(at);
  }
  counts.compared_ -= keys_->compared.size();
  counts.uncompared_ -= keys_->all.size() - keys_->compared.size();
  counts.bytes_ -= bytes_;
  --counts.clients_;
}

void WatchCounts::OfClient::reserve(WatchCounts& counts, size_t keys) {
  if (keys_ == nullptr) {
    keys_ = std::make_unique<Keys>();
    ++counts.clients_;
  }
  keys_->counts = &counts;
  bytes_ += keys * kKeyBytes;
  counts.bytes_ += keys * kKeyBytes;
}

void WatchCounts::OfClient::add(std::span<const uint64_t> hashes) {
  ASSERT(keys_ != nullptr, "the keys were counted when WATCH was sent");
  WatchCounts& counts = *keys_->counts;
  for (const uint64_t hash : hashes) {
    if (!keys_->all.insert(hash).second) continue;
    if (counts.compared_ == kComparedMax) {
      ++counts.uncompared_;
      continue;
    }
    ++counts.compared_;
    ++counts.watchers_[hash];
    keys_->compared.push_back(hash);
  }
}

}  // namespace chainring::session
