// Counts the keys that the clients of one process watch, and their memory. For INFO, a key counts once, however often
// and by however many clients it is watched. Keys are known only by a 64-bit hash of their database and name.
//
// Thread-safety: none. Limits: each client watches at most protocol::kWatchedKeysMax keys. Only kComparedMax keys of
// all clients together are compared, and further ones count once for each client. So neither the growth of the table
// nor the end of many clients takes long [state-in-steps].
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

namespace chainring::session {

class WatchCounts {
 public:
  static constexpr size_t kKeyBytes = 128;  // about the memory of a watched key that has a mark of its own
  static constexpr size_t kComparedMax = size_t{1} << 18;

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

    // Counts the memory of so many more keys. REQUIRES: `counts` is the same in all calls, and outlives this object.
    void reserve(WatchCounts& counts, size_t keys);
    void add(std::span<const uint64_t> hashes);  // REQUIRES: reserve() was called.
    [[nodiscard]] size_t size() const { return keys_ == nullptr ? 0 : keys_->all.size(); }
    [[nodiscard]] size_t bytes() const { return bytes_; }

   private:
    struct Keys {
      WatchCounts* counts = nullptr;
      boost::unordered_flat_set<uint64_t> all;
      std::vector<uint64_t> compared;  // those in watchers_
    };
    void swap(OfClient& other) noexcept {
      std::swap(bytes_, other.bytes_);
      keys_.swap(other.keys_);
    }

    size_t bytes_ = 0;
    std::unique_ptr<Keys> keys_;  // nullptr before the first reserve()
  };

  [[nodiscard]] static uint64_t hash_of(uint8_t db, std::string_view key);
  [[nodiscard]] size_t keys() const { return watchers_.size() + uncompared_; }
  [[nodiscard]] size_t clients() const { return clients_; }
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  boost::unordered_flat_map<uint64_t, size_t> watchers_;  // the number of clients, by the key's hash
  size_t compared_ = 0;                                   // the sum of these numbers
  size_t uncompared_ = 0;
  size_t clients_ = 0;
  size_t bytes_ = 0;
};

}  // namespace chainring::session
