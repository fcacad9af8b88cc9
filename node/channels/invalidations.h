// At the head of a slot: the keys that clients of this node and of routers cache (CLIENT TRACKING), and what these have
// to be told of changes. A key is told once; to hear of it again, its reader reads it again [invalidate-once].
//
// A process with BCAST clients is told only when the change is committed [broadcast-after-commit].
//
// Pure. Thread-safety: none; one owner. Limits: kKeysMax keys for each link, and the bytes that read() is given for all
// links. Beyond them, the process with the most keys is told to forget all [state-has-room].
// The changes that wait are those of uncommitted records, which have their own limit [memory-backpressure].
#pragma once

#include <algorithm>
#include <bitset>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <boost/unordered/unordered_flat_set.hpp>

#include "base/world/transport.h"
#include "node/execution/execution.h"
#include "node/keys/slot_key.h"

namespace chainring::node {

class Invalidations {
 public:
  static constexpr size_t kKeysMax = 1'000'000;

  void read(Slot slot, std::span<const uint64_t> hashes, ConnId by, size_t bytes_max);
  // A record has changed the key, or all keys of its slot. The processes at `broadcast` are told whether they have read
  // it or not, but only after release().
  struct Record {
    Slot slot = 0;
    Sequence sequence = 0;
  };
  void changed(Record record, std::string_view key, uint64_t hash, const Origin& by, const std::set<ConnId>& broadcast);
  void changed_all(Record record, const std::set<ConnId>& broadcast);
  void forget_link(ConnId link);

  // These two are about the changes that wait, and whose records are no longer uncommitted.
  [[nodiscard]] bool can_release(const auto& is_uncommitted) const {
    return std::ranges::any_of(
        held_, [&](const auto& slot) { return !is_uncommitted(Record{slot.first, slot.second.front().sequence}); });
  }
  void release(const std::function<bool(Record)>& is_uncommitted);

  [[nodiscard]] bool any() const { return !readers_.empty(); }
  [[nodiscard]] size_t bytes() const;  // of the keys that were read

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
  struct Held {
    Sequence sequence = 0;
    ConnId link = kNoConn;
    std::optional<std::string> key;  // nullopt: all keys
    Origin by;
  };

  // The keys that one process has read. Dropping them frees a single block, however many they are [state-in-steps].
  struct Read {
    boost::unordered_flat_set<size_t> keys;  // by SlotKeyHash
    std::bitset<kSlotCount> slots;           // in which it may have keys
  };

  void tell(ConnId link, std::string_view key, const Origin& by);
  void tell_all(ConnId link) { pending_[link].all = true; }

  std::map<Slot, std::deque<Held>> held_;  // none is empty
  std::map<ConnId, Read> readers_;         // none is empty
  std::map<ConnId, Told> pending_;
};

}  // namespace chainring::node
