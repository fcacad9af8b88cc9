// Finds the largest slots of a node, and rules that would make a slot too large [no-crowded-slot].
//
// A queue's own keys are those keys of its transactions that have no id after the common beginning. Keys with ids may
// be jobs, or records that stay and grow. They count as jobs only if they are not strings, and if their transaction
// also uses a key with the segment wait, waiting, queue or wip, as BullMQ and RQ do. Up to 256 KiB of other keys may
// always join a queue. Without a maxmemory, the memory for data is what `maxmemory auto` would give.
//
// The sizes are estimated from about 2,000 keys. The estimate can miss a few very large keys, and it takes jobs whose
// ids look like words for unrelated data.
//
// Deterministic. Thread-safety: none. Units: bytes of one copy. Cost: a look at each slot that has keys.
#pragma once

#include <boost/container/flat_set.hpp>
#include <span>

#include "engine/database.h"
#include "engine/usage_observer.h"
#include "protocol/placement_rules.h"
#include "protocol/wire/load_messages.h"

namespace chainring::node {

// The slots that are far above the average [unequal-slots]. The list is a few seconds old, but the sizes are current.
// The store is not owned, and outlives it.
class LargestSlots {
 public:
  explicit LargestSlots(const engine::KeyStore& store) : store_(store) {}

  // Renews the list if that is due. Call it about once a second.
  void review(Micros now);
  // The parts of the node's figures that these slots take.
  [[nodiscard]] std::vector<protocol::SlotBytes> parts_of(const protocol::StoredBytes& stored) const;
  // The largest slot, if it takes more than a third of `capacity`. A capacity of 0 means no limit.
  [[nodiscard]] std::optional<protocol::LargeSlot> too_large_for(uint64_t capacity) const;

 private:
  [[nodiscard]] uint64_t unlisted_bytes() const;

  const engine::KeyStore& store_;
  std::vector<Slot> slots_;
  uint64_t unlisted_at_review_ = 0;
  Micros review_at_ = 0;
};

// The kinds of keys that a queue consists of: those without an id after the stem, and those that a transaction uses
// together with a list of jobs. All transactions of a queue depend on one node anyway.
class QueueKinds {
 public:
  static constexpr size_t kKindsMax = 128;

  QueueKinds() = default;
  // Of one transaction. REQUIRES: each key has at least `stem_bytes`.
  QueueKinds(std::span<const std::string_view> keys, size_t stem_bytes);

  void add(const QueueKinds& more);
  [[nodiscard]] bool empty() const { return hashes_.empty(); }
  [[nodiscard]] bool has(std::string_view kind) const { return hashes_.contains(protocol::key_hash(kind)); }

 private:
  boost::container::flat_set<uint64_t> hashes_;
};

// About 2,000 keys, from slots that are chosen by their bytes. Lifetime: until the store changes.
class MemorySample {
 public:
  // `held_slots`: how many slots the node has copies of. The others are taken to be like these.
  MemorySample(const engine::KeyStore& store, size_t held_slots);

  [[nodiscard]] bool is_too_large(const protocol::PlacementRule& rule, const QueueKinds& queue,
                                  uint64_t capacity) const;

 private:
  struct Key {
    std::string_view name;
    bool is_string;
    double bytes;  // of this node, for which it stands
  };

  void add_slot(const engine::KeyStore& store, Slot slot, double times);

  std::vector<Key> keys_;  // only those that a new rule can move
  double bytes_ = 0;       // of this node
  double cluster_factor_;
};

}  // namespace chainring::node
