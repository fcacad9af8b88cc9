// What the head of a slot knows about the keys that new placement rules are moving there [fetch-before-use].
//
// A key has *arrived* when its previous slot does not have it, in any database. That stays true, because no key is
// created there any more. The head knows it of a key that the new slot has, and of one that a transaction has fetched
// or found absent. It may forget this at any time, and then fetches the key again.
//
// Pure. Thread-safety: none; one owner. The arguments of the constructor outlive it. Limits: it remembers the last
// kKnownKeysMax keys or more, and kWantedKeysMax that have to be fetched.
#pragma once

#include <boost/unordered/unordered_flat_set.hpp>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "node/chain/chain.h"
#include "node/execution/execution.h"
#include "node/execution/slot_set.h"
#include "node/keys/transaction_locks.h"

namespace chainring::node {

class ArrivingKeys {
 public:
  static constexpr size_t kKnownKeysMax = 100'000;
  static constexpr size_t kWantedKeysMax = 4096;  // further ones are wanted again at the next try of their requests
  using Wanted = std::set<std::pair<Slot, std::string>>;  // with their new slots

  ArrivingKeys(DatabaseRef database, const Chains& chains, const TransactionLocks& locks, const BusySlots& busy,
               const KeyRules& rules)
      : database_(database), chains_(chains), locks_(locks), busy_(busy), rules_(rules) {}

  // Forgets everything if this is another era (protocol::KeyMove).
  void follow(uint64_t era);

  // Whether the key may still be in its previous slot. REQUIRES for these three: the rules in force put it in `slot`.
  [[nodiscard]] bool lacks(Slot slot, std::string_view key) const {
    return rules_.placement.moves(key) && !has_arrived(slot, key);
  }
  void want(Slot slot, std::string_view key);
  // REQUIRES: a transaction that `slot` has led under its present epoch has fetched the key, and is decided.
  void note_arrival(Slot slot, uint64_t hash) const;

  // Wants those keys of one command that the slot lacks, and returns whether the command has to wait for them. It does
  // not have to if one of its keys belongs to another slot.
  bool want_keys(Slot slot, std::span<const std::string_view> keys);

  // Whether the key is absent here, and has another slot in the present change. Any member may ask this
  // [heads-read-moving-keys]. REQUIRES: the placement is changing.
  [[nodiscard]] bool may_be_elsewhere(Slot slot, std::string_view key, uint8_t db) const;

  // A transaction has found that the key has not arrived, and that it takes long to copy [reads-pass-copies].
  void note_large(Slot slot, uint64_t hash);
  [[nodiscard]] bool is_large(Slot slot, uint64_t hash) const { return large_.contains(under_epoch(slot, hash)); }
  // A step has changed these keys in the slot, so they may be about to arrive.
  void note_change(Slot slot, std::span<const std::string_view> keys);
  // While this stays the same, a key that is large has not changed.
  [[nodiscard]] uint64_t changes_of_large() const { return changes_of_large_; }
  [[nodiscard]] bool any_large() const { return !large_.empty(); }

  // The caller removes the keys that it fetches.
  [[nodiscard]] Wanted& take_news() {
    has_news_ = false;
    return wanted_;
  }
  [[nodiscard]] bool has_news() const { return has_news_; }

 private:
  [[nodiscard]] bool has_arrived(Slot slot, std::string_view key) const;
  [[nodiscard]] uint64_t under_epoch(Slot slot, uint64_t hash) const;

  DatabaseRef database_;
  const Chains& chains_;
  const TransactionLocks& locks_;
  const BusySlots& busy_;
  const KeyRules& rules_;
  uint64_t era_ = 0;
  mutable boost::unordered_flat_set<uint64_t> recent_, older_;  // a cache of under_epoch()
  mutable boost::unordered_flat_set<uint64_t> large_;           // the same
  uint64_t changes_of_large_ = 0;
  Wanted wanted_;
  bool has_news_ = false;
};

[[nodiscard]] bool is_in_any_database(const engine::Database& database, Slot slot, std::string_view key);

}  // namespace chainring::node
