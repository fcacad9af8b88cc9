// At the head of a slot: the keys that clients of this node and of routers cache (CLIENT TRACKING), and what these have
// to be told of changes. A key is told once; to hear of it again, its reader reads it again [invalidate-once].
//
// Pure. Thread-safety: none; one owner. Limits: kKeysMax keys. When there are more, everybody is told to forget all.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "base/world/transport.h"
#include "node/execution/execution.h"
#include "node/keys/slot_key.h"

namespace chainring::node {

class Invalidations {
 public:
  static constexpr size_t kKeysMax = 1'000'000;

  void read(Slot slot, std::span<const uint64_t> hashes, ConnId by);
  // The key has changed, or all keys of the slot.
  void changed(Slot slot, std::string_view key, uint64_t hash, const Origin& by);
  void changed_all(Slot slot);
  // The process at the other end is to be told of the key, whether it has read it or not.
  void tell(ConnId link, std::string_view key, const Origin& by);
  void tell_all(ConnId link) { pending_[link].all = true; }
  void forget_link(ConnId link);

  [[nodiscard]] bool any() const { return !readers_.empty(); }

  // What is to be told now, by link.
  struct Told {
    struct Key {
      std::string key;
      uint64_t by = 0;  // see Origin
    };
    bool all = false;
    std::vector<Key> keys;
  };
  [[nodiscard]] bool any_pending() const { return !pending_.empty(); }
  [[nodiscard]] std::map<ConnId, Told> take();  // names each key once

 private:
  boost::unordered_flat_map<SlotKey, std::vector<ConnId>, SlotKeyHash> readers_;
  std::map<ConnId, Told> pending_;
};

}  // namespace chainring::node
