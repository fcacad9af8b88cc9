// Adds up the time that the transactions of this leader lose because they span slots [rules-by-lost-time]. It counts by
// key, and by the placement rule that would have saved the time.
//
// A transaction loses the time from its arrival to its decision, and at least 0.1 ms. That time is added to each key,
// and to up to three rules that take the common beginning of the keys as the tag. These rules differ in how much of it
// is a wildcard. The beginning has to end with a whole word of one of the keys. So m0 and m1 get no rule, which would
// also take all other keys that begin with m. Locks count neither as keys nor as a slot, because no rule or hash tag
// can move them. A node counts the first 256 transactions of each second, and a sample of the others.
//
// Deterministic. Thread-safety: none; one owner. Limits: for each of two periods, kCountedMax rules and the keys of one
// protocol::HeavyNames [usage-bounded].
#pragma once

#include <map>

#include "base/random.h"
#include "node/usage/slot_sizes.h"
#include "node/usage/transaction_keys.h"
#include "protocol/usage/heavy_names.h"

namespace chainring::node {

class LostTime {
 public:
  // A transaction counts in its period and in the next one.
  static constexpr Micros kPeriod = 60 * kMicrosPerSecond;
  static constexpr size_t kCountedMax = 64, kReportedMax = 16;

  enum class Names : uint8_t { all, public_only };  // [no-key-shown]

  // Forgets all counts if the rules have changed. `held_slots`: how many slots the node has copies of.
  void set_placement(const std::vector<std::string>& rules, size_t held_slots);
  // `lost`: from the transaction's arrival to its decision.
  void count(const TransactionKeys& keys, uint8_t db, Micros lost, Micros now);

  // With protocol::WaitCount, and the most lost time first.
  [[nodiscard]] protocol::CountList awaited_keys(size_t count, Micros now) const;
  // The most lost time of any key, if it deserves a warning.
  [[nodiscard]] std::optional<uint64_t> long_wait(Micros now) const;
  // It takes up to about a millisecond. `capacity`: the node's bytes for data; 0 means no limit.
  [[nodiscard]] std::vector<protocol::RuleCandidate> candidates(const engine::KeyStore& store, uint64_t capacity,
                                                                Names names, Micros now) const;

 private:
  struct Tally {
    protocol::RuleCandidate candidate;
    QueueKinds queue;
    uint64_t key_bits = 0;
    bool names_only_namespace = false;
    uint64_t credit = 0;  // the lost time, with that of the rule that it has replaced
    void add(const Tally& more);
  };
  struct Period {
    std::vector<Tally> rules;
    protocol::HeavyNames keys;
  };

  [[nodiscard]] uint64_t draw_weight(Micros now);
  static void add_tally(std::vector<Tally>& tallies, Tally tally, size_t count_max);

  std::map<Micros, Period> periods_;  // by the number of the period
  std::vector<std::string> rules_;
  size_t held_slots_ = kSlotCount;
  Micros second_ = 0;
  uint64_t in_second_ = 0;  // transactions
  SeededRandom random_{1};
};

}  // namespace chainring::node
