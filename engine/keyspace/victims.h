// Finds the keys that eviction removes.
//
// Thread-safety: none; one execution at a time. The store is not owned and outlives it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/random.h"
#include "engine/eviction/eviction_pool.h"
#include "engine/keyspace/key_store.h"
#include "protocol/wire/messages.h"

namespace chainring::engine {

class Victims {
 public:
  explicit Victims(const KeyStore& store) : store_(store) {}
  void set_samples(uint32_t samples) { samples_ = samples; }

  // The least worthy key found in the slots; nullptr when the policy spares all that there are. Its place is written to
  // `slot` and `db`. REQUIRES: a policy other than noeviction.
  [[nodiscard]] const Entry* next(std::span<const protocol::SlotRange> slots, Random& random, Slot& slot, uint8_t& db);
  // Different random keys of one slot and database.
  struct Drawn {
    static constexpr size_t kMax = 5;
    std::array<const Entry*, kMax> entries{};
    size_t count = 0;
    Slot slot = 0;
    uint8_t db = 0;
  };
  // Draws some, `keys_max` at most, in these slots. None are drawn when there is none that is wanted; where most slots
  // have keys, and none of these may go, it takes some milliseconds to know that.
  enum class Wanted : uint8_t { all, that_may_go };
  [[nodiscard]] Drawn draw(std::span<const protocol::SlotRange> slots, Wanted wanted, size_t keys_max, Random& random);
  // What the last next() has learned on its way: the worth of a random key, and how many keys the slots have.
  [[nodiscard]] uint16_t any_worth() const { return any_worth_; }
  [[nodiscard]] uint64_t keys() const { return keys_ == 0 ? store_.keys() : keys_; }

 private:
  // A member has keys of other slots too. Each call looks at a few slots, so that nobody waits for the sum.
  void count_keys(std::span<const protocol::SlotRange> slots);
  [[nodiscard]] Drawn draw_in(Slot slot, Wanted wanted, size_t keys_max, Random& random);
  // Writes some of its keys to `out`, and returns their number.
  [[nodiscard]] size_t draw(const Keyspace& keys, Wanted wanted, Random& random, std::span<const Entry*> out) const;
  [[nodiscard]] int64_t rank(const Entry& entry, Random& random) const;
  [[nodiscard]] const Entry* find(const EvictionPool::Candidate& candidate) const;

  const KeyStore& store_;
  EvictionPool pool_;
  uint32_t samples_ = 5;
  uint64_t largest_ = 1;  // keys of a large slot lately: smaller ones are drawn less often
  uint16_t any_worth_ = 0;
  uint64_t keys_ = 0;     // 0 until all slots have been counted once
  uint64_t counted_ = 0;  // in the slots before the next one
  uint32_t next_slot_ = 0;
};

}  // namespace chainring::engine
