// Says where the keys of a request are, and whether its slot may serve them now [agreed-slot].
//
// Each try of a request has two steps. resolve() finds the keys and their place. The request may then have to wait in
// line for locked keys. Otherwise admit() applies the checks of a change of the placement rules, just before it runs.
//
// Thread-safety: none; one owner. Limits: a RequestKeys keeps the memory for the keys of its largest request.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "node/execution/execution.h"
#include "node/keys/arriving_keys.h"
#include "protocol/wire/transaction.h"

namespace chainring::node {

// Where one key is, as a slot sees it.
enum class KeyAt : uint8_t {
  here,       // in that slot; it may still have to arrive (ArrivingKeys)
  elsewhere,  // in another slot
  lock,       // in no slot, because a lock pattern matches it [lock-patterns]
  held_back,  // a change of the rules in progress would move it
  refused,    // the same, and it may wait no longer for a new lock pattern
};

struct KeyLocation {
  KeyAt at;
  Slot slot;  // by the rules in force
};

// Does not look at the lock patterns in force, so the result is never `lock`. The gate notes a key that passes.
[[nodiscard]] inline KeyLocation locate_data_key(const KeyRules& rules, std::string_view key, Slot slot) {
  const Slot of_key = rules.placement.slot_of(key);
  if (rules.holds_back(key)) return {rules.refuses(key) ? KeyAt::refused : KeyAt::held_back, of_key};
  return {of_key == slot ? KeyAt::here : KeyAt::elsewhere, of_key};
}

// The same for a key that may be a lock. A lock that the change would turn into data is held back.
[[nodiscard]] inline KeyLocation locate_key(const KeyRules& rules, std::string_view key, Slot slot) {
  KeyLocation found = locate_data_key(rules, key, slot);
  const bool has_passed = found.at == KeyAt::here || found.at == KeyAt::elsewhere;
  if (has_passed && rules.placement.makes_lock(key)) found.at = KeyAt::lock;
  return found;
}

// The keys of one command or transaction. The caller keeps it for many requests, so that nothing is allocated. A result
// is valid until the next resolve(), while the arguments of the request live and the rules stay the same.
class RequestKeys {
 public:
  enum class At : uint8_t {
    here,       // in the slot of the request
    elsewhere,  // all in another slot, or one is a lock: the sender knows other rules
    apart,      // in several slots
    held_back,  // a change of the rules in progress would move one of them
    arriving,   // only after admit(): one may still be in its previous slot, and is wanted [fetch-before-use]
    refused,    // only after admit(): the request fails with protocol::kPatternIsBeingAdded
  };

  // The arguments are not owned and outlive it.
  RequestKeys(DatabaseRef database, const KeyRules& rules, ArrivingKeys& arrivals)
      : database_(database), rules_(rules), arrivals_(arrivals) {}

  // The gate notes the keys that pass (MovedKeysGate). REQUIRES for these three: there is a database.
  void resolve(const Execution& execution);
  void resolve(const protocol::Transaction& transaction, Slot slot);
  // Does both steps for a read at a member that is not the head. Returns whether that member may serve the keys.
  [[nodiscard]] bool resolve_at_member(const Execution& execution);

  // Wants the keys that have to arrive, and returns the new at(). REQUIRES: it has resolved such a request.
  [[nodiscard]] At admit_command();
  [[nodiscard]] At admit_transaction();
  // Wants the keys that the slot lacks, for all commands. Returns whether the request has to wait for some.
  bool want_missing();
  // The same, but only for a request with more keys than can be wanted at once. Such a request takes many tries, so it
  // does not line up for locked keys before all have arrived.
  [[nodiscard]] bool want_in_rounds() { return names_.size() > ArrivingKeys::kWantedKeysMax && want_missing(); }
  // The result of ArrivingKeys::want_keys() for this request, if it has to wait for a key.
  [[nodiscard]] std::optional<uint64_t> awaited() const { return awaited_; }

  [[nodiscard]] At at() const { return at_; }
  // The first command that is not allowed in a transaction, or nullptr. With such a command, at() and hashes() cover
  // only the commands before it.
  [[nodiscard]] const protocol::CommandSpec* forbidden() const { return forbidden_; }

  // REQUIRES for the rest: at() is `here`.

  // Whether the request may touch any key of its slot. A single script does not: it tells which keys it uses.
  [[nodiscard]] bool whole_slot() const { return whole_slot_; }
  // By engine::Database::hash_of(). It is empty for the whole slot, as locks and records expect. A long execution takes
  // the content of the vector.
  [[nodiscard]] std::vector<uint64_t>& hashes() { return hashes_; }
  [[nodiscard]] const std::vector<uint64_t>& hashes() const { return hashes_; }
  // The keys that the arguments name. Those of a transaction include its shard channels.
  [[nodiscard]] std::span<const std::string_view> names() const { return names_; }
  // Whether a command may write, and names a key that cannot be created [long-lock-names].
  [[nodiscard]] bool has_refused_name() const;

 private:
  // A command, and its part of names_.
  struct Named {
    const protocol::CommandSpec* command;
    uint8_t db;
    size_t first;
    size_t count;
  };

  // Scripts tell which keys they use (ScriptKeys).
  [[nodiscard]] static bool touches_unknown_keys(const protocol::CommandSpec& command) {
    return protocol::touches_other_keys(command) && !protocol::runs_script(command);
  }
  [[nodiscard]] std::span<const std::string_view> names_of(const Named& named) const {
    return names().subspan(named.first, named.count);
  }

  void reset(Slot slot);
  void add(const protocol::CommandSpec& command, std::span<const std::string_view> args, uint8_t db);
  // Adds the hashes of the command's keys as long as they are in one slot.
  [[nodiscard]] At locate(const Named& named);
  void resolve_by_arguments(const Execution& execution);
  [[nodiscard]] At admit_in_change();
  [[nodiscard]] bool is_overdue() const;
  [[nodiscard]] bool needs_head_in_change(const Execution& execution) const;

  DatabaseRef database_;
  const KeyRules& rules_;
  ArrivingKeys& arrivals_;
  At at_ = At::here;
  std::optional<uint64_t> awaited_;
  bool whole_slot_ = false;
  Slot slot_ = 0;
  const protocol::CommandSpec* forbidden_ = nullptr;
  std::vector<uint64_t> hashes_;
  std::vector<std::string_view> names_;
  std::vector<Named> commands_;    // empty if nothing is left to check, as for a request with a key_hash
  std::vector<size_t> positions_;  // scratch memory
};

// A request has a key_hash only if its key is short, is no lock, and is in its slot under rules that do not change.
[[gnu::always_inline]] inline void RequestKeys::resolve(const Execution& execution) {
  if (!execution.key_hash) return resolve_by_arguments(execution);
  at_ = At::here;
  forbidden_ = nullptr;
  commands_.clear();
  if (hashes_.size() != 1) hashes_.resize(1);
  if (names_.size() != 1) names_.resize(1);
  hashes_[0] = *execution.key_hash;
  names_[0] = execution.args[only_key_of(*execution.command, execution.args)];
  whole_slot_ = touches_unknown_keys(*execution.command);
  if (whole_slot_) hashes_.clear();
}

// The gate must not note the keys of a read that goes to the head.
[[gnu::always_inline]] inline bool RequestKeys::resolve_at_member(const Execution& execution) {
  if (rules_.placement.holds_keys_back()) return false;
  resolve(execution);
  if (rules_.placement.changing() && needs_head_in_change(execution)) return false;
  return at_ == At::here && !(rules_.placement.is_moving() && want_missing());
}

[[gnu::always_inline]] inline RequestKeys::At RequestKeys::admit_command() {
  if (at_ != At::here || rules_.placement.is_moving()) at_ = admit_in_change();
  return at_;
}

}  // namespace chainring::node
