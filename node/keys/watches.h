// At the head of a slot: when the keys have changed that clients WATCH. It may report a change of a key that has not
// changed, but never miss a change.
//
// A key is known by its slot and a hash of its name and database (node/keys/slot_key.h), and a time by the sequence
// number in its slot. It is not known which clients watch, so keys are not taken out when a client stops watching.
// Beyond the limit, the keys that were watched longest ago are forgotten, and then count as changed.
// So a key that changes is forgotten at once, and the usual transaction, which writes what it watches, leaves nothing.
//
// Pure. Thread-safety: none; one owner. Keeps at most 2 * kKeysMax keys, and fewer in little memory [state-has-room].
#pragma once

#include <algorithm>
#include <bit>
#include <span>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "node/chain/chain.h"
#include "node/execution/execution.h"
#include "node/keys/slot_key.h"
#include "protocol/wire/transaction.h"

namespace chainring::node {

class WatchedKeys {
 public:
  // The limit of each generation, which then takes 12 MiB. So six clients can watch all they may at one node.
  static constexpr size_t kKeysMax = 6 * protocol::kWatchedKeysMax;

  WatchedKeys() : whole_slots_(kSlotCount) {}

  // Both generations together take at most so many bytes, once the present ones have been replaced.
  void set_bytes_max(size_t bytes) {
    // A table has a power of two of groups. Each has 15 places, and is filled with 12 keys at most.
    constexpr size_t kGroupBytes = 16 + 15 * sizeof(Changes::value_type), kGroupKeys = 12;
    keys_max_ = std::min(kKeysMax, std::bit_floor(std::max<size_t>(bytes / 2 / kGroupBytes, 1)) * kGroupKeys);
  }

  // Whether a key is watched at all. Changes before that need not be noted.
  [[nodiscard]] bool any() const { return !younger_.empty() || !older_.empty(); }

  // From now on changes of the key are noted. `as_of`: the key has not changed after this record.
  void watch(Slot slot, uint64_t key_hash, Sequence as_of) {
    // A slot that was dropped and copied anew begins again with small sequence numbers. Greater ones are outdated.
    whole_slots_[slot] = std::min(whole_slots_[slot], as_of);
    const SlotKey key{slot, key_hash};
    Sequence last_change = as_of;
    if (const auto known = older_.find(key); known != older_.end()) {
      last_change = std::min(last_change, known->second);
      older_.erase(known);
    }
    if (younger_.size() >= keys_max_ && !younger_.contains(key)) {
      older_ = std::exchange(younger_, {});
    }
    const auto [at, added] = younger_.emplace(key, last_change);
    if (!added) at->second = std::min(at->second, last_change);
  }

  // A record changed these keys, or the whole slot when there are none.
  void changed(Slot slot, std::span<const uint64_t> key_hashes, Sequence sequence) {
    if (key_hashes.empty()) whole_slots_[slot] = sequence;
    if (younger_.empty() && older_.empty()) return;
    for (const uint64_t hash : key_hashes) {
      younger_.erase(SlotKey{slot, hash});
      older_.erase(SlotKey{slot, hash});
    }
  }

  // Whether it is certain that the key has not changed since the record `as_of`.
  // REQUIRES: watch(slot, key_hash, as_of) was called, and since then changed() for each record that changes keys.
  [[nodiscard]] bool unchanged(Slot slot, uint64_t key_hash, Sequence as_of) const {
    if (whole_slots_[slot] > as_of) return false;
    const SlotKey key{slot, key_hash};
    if (const auto at = younger_.find(key); at != younger_.end()) return at->second <= as_of;
    const auto at = older_.find(key);
    return at != older_.end() && at->second <= as_of;
  }

 private:
  using Changes =
      boost::unordered_flat_map<SlotKey, Sequence, SlotKeyHash>;  // the key has not changed after this record
  size_t keys_max_ = kKeysMax;                                    // of each generation
  Changes younger_;
  Changes older_;                      // the previous generation
  std::vector<Sequence> whole_slots_;  // by slot: the last change of all its keys
};

// The marks that WATCH gives out and EXEC brings back. What the constructor takes outlives it.
class Watches {
 public:
  Watches(DatabaseRef database, const Chains& chains, const KeyRules& rules)
      : database_(database), chains_(chains), rules_(rules) {}

  // Watches the command's keys, which have these hashes, and returns the mark. It may leave when `needs` is committed.
  [[nodiscard]] std::string watch(const Execution& execution, const std::vector<uint64_t>& key_hashes, Sequence needs,
                                  Millis now);
  void set_bytes_max(size_t bytes) { keys_.set_bytes_max(bytes); }
  [[nodiscard]] bool any() const { return keys_.any(); }
  // The record has these ops. Call it for each record while any().
  void note_changes(Slot slot, std::string_view ops, Sequence sequence);
  // Whether the keys of all marks are unchanged since the marks were made.
  [[nodiscard]] bool unchanged(Slot slot, const std::vector<std::string>& marks, Millis now) const;
  // The slot of a mark that WATCH gave out (protocol/wire/transaction.h); nullopt when it is malformed.
  [[nodiscard]] static std::optional<Slot> slot_of_mark(std::string_view mark);
  static void add_watched_keys(const std::vector<std::string>& marks, std::vector<uint64_t>& hashes);
  // When the first of the watched keys expires; engine::kNoDeadline for never.
  [[nodiscard]] static Millis first_expiry(const std::vector<std::string>& marks);

 private:
  DatabaseRef database_;
  const Chains& chains_;
  const KeyRules& rules_;
  WatchedKeys keys_;
};

}  // namespace chainring::node
