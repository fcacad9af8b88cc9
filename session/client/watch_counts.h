// Counts the keys that the clients of one process watch, for INFO and CLIENT LIST. A key counts once, however often and
// by however many clients it is watched. Keys are known only by a 64-bit hash of their database and name.
//
// Thread-safety: none. Limits: each client watches at most protocol::kWatchedKeysMax keys.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

namespace chainring::session {

class WatchCounts {
 public:
  // The keys of one client. They stop counting when this is destroyed or replaced.
  class OfClient {
   public:
    OfClient() = default;
    OfClient(OfClient&& other) noexcept { swap(other); }
    OfClient& operator=(OfClient&& other) noexcept {
      OfClient(std::move(other)).swap(*this);
      return *this;
    }
    ~OfClient();

    // REQUIRES: `counts` is the same in all calls, and outlives this object.
    void add(WatchCounts& counts, std::span<const uint64_t> hashes);
    [[nodiscard]] size_t size() const { return hashes_ == nullptr ? 0 : hashes_->size(); }

   private:
    void swap(OfClient& other) noexcept {
      std::swap(counts_, other.counts_);
      hashes_.swap(other.hashes_);
    }

    WatchCounts* counts_ = nullptr;
    std::unique_ptr<boost::unordered_flat_set<uint64_t>> hashes_;  // nullptr before the first add()
  };

  [[nodiscard]] static uint64_t hash_of(uint8_t db, std::string_view key);
  [[nodiscard]] size_t keys() const { return watchers_.size(); }

 private:
  boost::unordered_flat_map<uint64_t, size_t> watchers_;  // the number of clients, by the key's hash
};

}  // namespace chainring::session
