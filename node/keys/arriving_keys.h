// What the head of a slot knows about the keys that new placement rules are moving there [fetch-before-use].
//
// A key has *arrived* when its previous slot does not have it, in any database. That stays true, because no key is
// created there any more. The head knows it of a key that the new slot has, and of one that a transaction has fetched
// or found absent. It may forget this at any time, and then fetches the key again.
//
// **[fetches-in-turn]** A request with very many keys neither fails nor stalls its node. Keys are fetched in the order
// in which they were wanted, and a request is tried again only when the last key that it has wanted has arrived. Its
// timeout starts again whenever this queue advances [queue-is-no-failure].
//
// Pure. Thread-safety: none; one owner. The arguments of the constructor outlive it. Limits: it remembers the last
// kKnownKeysMax keys or more, and all keys of its largest request. Up to kWantedKeysMax keys wait for a fetch.
#pragma once

#include <algorithm>
#include <boost/unordered/unordered_flat_set.hpp>
#include <list>
#include <optional>
#include <span>
#include <string>

#include "node/chain/chain.h"
#include "node/execution/execution.h"
#include "node/execution/slot_set.h"
#include "node/keys/transaction_locks.h"

namespace chainring::node {

class ArrivingKeys {
 public:
  static constexpr size_t kKnownKeysMax = 100'000;
  static constexpr size_t kWantedKeysMax = 4096;  // further ones are wanted again at the next try of their requests
  struct Wanted {
    Slot slot;  // the new one
    Slot previous_slot;
    std::string key;
    uint64_t hash;
  };

  ArrivingKeys(DatabaseRef database, const Chains& chains, const TransactionLocks& locks, const BusySlots& busy,
               const KeyRules& rules)
      : database_(database), chains_(chains), locks_(locks), busy_(busy), rules_(rules) {}

  // Forgets everything if this is another era (protocol::KeyMove).
  void follow(uint64_t era);

  // Whether the key may still be in its previous slot. REQUIRES for these three: the rules in force put it in `slot`.
  [[nodiscard]] bool lacks(Slot slot, std::string_view key) const {
    return rules_.placement.moves(key) && !has_arrived(slot, key);
  }
  // Returns whether the key is now waiting for a fetch or is being fetched. It is not if too many others wait.
  bool want(Slot slot, std::string_view key);
  // REQUIRES: a transaction that `slot` has led under its present epoch has fetched the key, and is decided.
  void note_arrival(Slot slot, uint64_t hash) const;

  // Wants those keys of one command that the slot lacks. If the command has to wait for them, this returns the hash of
  // the one that should arrive last. The command does not have to wait if one of its keys belongs to another slot.
  [[nodiscard]] std::optional<uint64_t> want_keys(Slot slot, std::span<const std::string_view> keys);
  [[nodiscard]] bool is_pending(uint64_t hash) const { return pending_.contains(hash); }  // wanted, or being fetched
  // Whether another try of the command for which want_keys() has returned this hash would be in vain.
  [[nodiscard]] bool is_awaited(Slot slot, uint64_t hash) const;
  // A request runs only if all its keys are known at once, so none of them may be forgotten while the others come.
  void remember_at_least(size_t keys) { known_keys_max_ = std::max(known_keys_max_, 2 * keys); }

  // Whether the key is absent here, and has another slot in the present change. Any member may ask this
  // [heads-read-moving-keys]. REQUIRES: the placement is changing.
  [[nodiscard]] bool may_be_elsewhere(Slot slot, std::string_view key, uint8_t db) const;

  // A transaction has found that the key has not arrived, and that it is in use or takes long to copy
  // [sweeps-yield, reads-pass-copies].
  void note_large(Slot slot, uint64_t hash);
  [[nodiscard]] bool is_large(Slot slot, uint64_t hash) const { return large_.contains(under_epoch(slot, hash)); }
  // A step has changed these keys in the slot, so they may be about to arrive.
  void note_change(Slot slot, std::span<const std::string_view> keys);
  // While this stays the same, a key that is large has not changed.
  [[nodiscard]] uint64_t changes_of_large() const { return changes_of_large_; }
  [[nodiscard]] bool any_large() const { return !large_.empty(); }

  // The keys that wait for a fetch, oldest first. The caller removes those that it fetches or that need no fetch, and
  // calls end_fetch() for each when it is done with it.
  [[nodiscard]] std::list<Wanted>& take_news() {
    has_news_ = false;
    return wanted_;
  }
  [[nodiscard]] bool has_news() const { return has_news_; }
  void end_fetch(uint64_t hash) { pending_.erase(hash); }
  // A fetch has succeeded while other keys were waiting for their turn at the same head [fetches-in-turn].
  void note_progress(Micros now) { progressed_at_ = now; }
  [[nodiscard]] Micros progressed_at() const { return progressed_at_; }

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
  size_t known_keys_max_ = kKnownKeysMax;
  std::list<Wanted> wanted_;
  boost::unordered_flat_set<uint64_t> pending_;  // the hashes of the keys that are wanted or being fetched
  Micros progressed_at_ = 0;
  bool has_news_ = false;
};

[[nodiscard]] bool is_in_any_database(const engine::Database& database, Slot slot, std::string_view key);

}  // namespace chainring::node
