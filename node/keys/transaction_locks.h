// Which keys transactions over several slots have locked, and who waits for them in line [key-isolation,
// prepared-hidden, key-queue, no-deadlock].
//
// A *claim* is a lock in the memory of a slot's head. It keeps others from writing the key and from locking it. It also
// keeps them from reading it, once a step has changed something or the TTL of one of its keys is over. A *recorded*
// lock belongs to a slot that has voted yes: every member of the chain knows it, and nobody else reads the key either,
// since its new value may be acknowledged already.
//
// Keys are named by their slot and hash; an empty list of hashes stands for all keys of the slot. Nearly all slots have
// neither locks nor waiters, and any() says so from one bit.
//
// **[flush-locks-its-databases]** A lock covers its keys in every database. Only the lock of a flush covers all keys of
// some databases. It stops only those whose argument `databases` has one of them, so other locks can come beside it. A
// key that moves has to wait only if one of those databases has it.
//
// **[key-queue]** A request that needs a claimed key waits after the earlier requests that need the same keys, so later
// ones cannot starve it. The requests that its router has sent to the same slot in the meantime share its turn.
//
// **[wake-next]** A release wakes only the next transaction in the queue of each released key. The others cost nothing
// until it is their turn. Likewise, a leader that runs its maximum of attempts starts one more for each that ends.
//
// **[copies-renew-waits]** While a long value is being copied from or to a slot, no wait for that slot's keys times
// out. A participant reports this to the leaders whose steps are waiting.
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "node/execution/slot_set.h"
#include "node/keys/database_set.h"
#include "node/keys/ticket_line.h"
#include "protocol/wire/messages.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::node {

class TransactionLocks {
 public:
  using TransactionId = protocol::TransactionId;
  using Hashes = std::vector<uint64_t>;
  enum class Use : uint8_t { read, write, lock };
  struct Recorded {
    TransactionId id;
    Hashes keys;  // ascending
    DatabaseSet databases = kEveryDatabase;
  };

  // Whether a key of the slot is locked, or somebody waits for one.
  [[nodiscard]] bool any(Slot slot) const { return known_.contains(slot); }
  [[nodiscard]] bool empty() const { return slots_.empty(); }
  // The slots among `slots` for which any() is false.
  [[nodiscard]] std::vector<protocol::SlotRange> without_locks(std::vector<protocol::SlotRange> slots) const {
    return known_.others_among(std::move(slots));
  }
  // Hides the slot's claims that hold a key whose TTL is over at `now`. Before asking is_free() or may_go() about a
  // read, call this with the time at which the read would be executed.
  void hide_expired(Slot slot, Millis now);
  // Whether these keys can be used now, without passing anybody in line.
  [[nodiscard]] bool is_free(Slot slot, std::span<const uint64_t> keys, Use use,
                             DatabaseSet databases = kEveryDatabase) const;
  // Whether a flush has locked one of these databases, and not all.
  [[nodiscard]] bool is_being_flushed(Slot slot, DatabaseSet databases) const;

  // ---- the line -----------------------------------------------------------------------------------------------------

  // Waits for these keys. Returns the ticket in line, which is never 0; tickets ascend in the order of arrival.
  // `wake` is called whenever may_go() may have become true, and only for the next in line for a key [wake-next].
  // REQUIRES: `wake` is given only with Use::lock, and does not call this object.
  uint64_t join(Slot slot, std::span<const uint64_t> keys, Use use, std::function<void()> wake = {},
                DatabaseSet databases = kEveryDatabase);
  // A long value is being copied from or to the slot. Waits for its keys have their full time again
  // [copies-renew-waits]. This wakes all in line, a few times a second. REQUIRES: any(slot).
  void note_copying(Slot slot, Micros now);
  [[nodiscard]] Micros copied_at(Slot slot) const;  // 0 if none is
  // Whether the one with this ticket can use its keys now. True when the slot has forgotten its line.
  [[nodiscard]] bool may_go(Slot slot, uint64_t ticket) const;
  // Whether a lock stops the one with this ticket, and not only the line. REQUIRES: it is in line.
  [[nodiscard]] bool is_locked(Slot slot, uint64_t ticket) const;
  void leave(Slot slot, uint64_t ticket);
  // Grows when somebody may go who could not before.
  [[nodiscard]] uint64_t changes() const { return changes_; }
  void note_change() { ++changes_; }  // of something else that transactions kept them from
  [[nodiscard]] size_t waiting() const;
  [[nodiscard]] uint64_t looks() const { return looks_; }  // the number of calls of may_go() so far

  // A script of one slot has come to a key that it did not name. Returns false when that is locked. Then it is among
  // met(), for which scripts of the slot wait in line at their next try.
  [[nodiscard]] bool admits_found(Slot slot, uint64_t key, DatabaseSet databases = kEveryDatabase);
  [[nodiscard]] std::span<const uint64_t> met(Slot slot) const;

  // ---- locks --------------------------------------------------------------------------------------------------------

  // Whether the transaction can claim these keys now. Who has a claim in the slot passes the line there [no-deadlock].
  [[nodiscard]] bool may_claim(Slot slot, const TransactionId& id, std::span<const uint64_t> keys,
                               DatabaseSet databases = kEveryDatabase) const;
  // Adds the keys to its claim. `now` is the slot's time of keys. Returns whether the claim has grown.
  // REQUIRES: with fewer than all databases, this claims the whole slot, and the transaction claims nothing else.
  bool claim(Slot slot, const TransactionId& id, std::span<const uint64_t> keys, Millis now = 0,
             DatabaseSet databases = kEveryDatabase);
  // Readers wait for the claim's keys from now on. REQUIRES: there is one.
  void hide(Slot slot, const TransactionId& id);
  // The same from the time when one of its keys expires; see hide_expired().
  void hide_from(Slot slot, const TransactionId& id, Millis expiry);
  // The time at which the key was claimed. Nobody but its holder may see it expire later than that. Returns INT64_MAX
  // when the key is not locked, or is locked by `asker`; 0 for a recorded lock that was not claimed at this member.
  [[nodiscard]] Millis frozen_at(Slot slot, uint64_t key, const TransactionId* asker = nullptr) const;
  // The claim's keys; also none when there is no claim.
  [[nodiscard]] Hashes claimed(Slot slot, const TransactionId& id) const;
  void release(Slot slot, const TransactionId& id);

  // All recorded locks of the slot, in place of those before.
  void set_recorded(Slot slot, std::vector<Recorded> locks);
  [[nodiscard]] std::span<const Recorded> recorded(Slot slot) const;
  [[nodiscard]] bool is_recorded(Slot slot, const TransactionId& id) const;
  [[nodiscard]] bool is_held(Slot slot, const TransactionId& id) const;  // recorded or claimed
  [[nodiscard]] std::vector<TransactionId> holders(Slot slot) const;     // all for which is_held() is true
  // Whether one of these keys has a recorded lock.
  [[nodiscard]] bool hides(Slot slot, std::span<const uint64_t> keys, DatabaseSet databases = kEveryDatabase) const;

  // The slot has left this member.
  void forget(Slot slot);

  // Calls visit(slot, lock) for each recorded lock, in no particular order of the slots.
  template <class Visit>
  void for_each_recorded(Visit&& visit) const {
    for (const auto& [slot, state] : slots_) {
      for (const Recorded& lock : state->recorded) visit(slot, lock);
    }
  }

 private:
  struct Waiter {
    Hashes keys;
    Use use = Use::write;
    std::function<void()> wake;
    DatabaseSet databases = kEveryDatabase;
  };
  struct Claim {
    TransactionId id;
    boost::unordered_flat_map<uint64_t, Millis> keys = {};  // with the time at which each was claimed
    std::optional<Millis> whole_slot = {};                  // the time at which all keys were claimed
    DatabaseSet databases = kEveryDatabase;
    bool hides = false;
    Millis first_expiry = INT64_MAX;

    [[nodiscard]] bool has(uint64_t key) const { return whole_slot || keys.contains(key); }
    [[nodiscard]] std::optional<Millis> since(uint64_t key) const {
      const auto at = keys.find(key);
      return at != keys.end() ? at->second : whole_slot;
    }
  };
  struct State {
    Hashes met;
    Micros copied_at = 0;
    std::vector<Claim> claims;
    std::vector<Recorded> recorded;
    std::vector<Claim> voted;            // the claims that have become recorded locks, for their times
    std::map<uint64_t, Waiter> waiters;  // by ticket
    TicketLine readers, writers;         // of `waiters`

    // A transaction counts as a writer, unless it wants the whole slot. That wait must not stop all writes.
    [[nodiscard]] TicketLine& line_for(Use use, std::span<const uint64_t> keys) {
      return use == Use::read || (use == Use::lock && keys.empty()) ? readers : writers;
    }
  };

  [[nodiscard]] static bool is_locked(const State& state, std::span<const uint64_t> keys, Use use,
                                      DatabaseSet databases, const Claim* own = nullptr);
  [[nodiscard]] static bool is_free(const State& state, std::span<const uint64_t> keys, Use use, DatabaseSet databases,
                                    uint64_t ticket);
  static void wake_next(const State& state, std::span<const uint64_t> keys);
  [[nodiscard]] State* find(Slot slot) const;
  [[nodiscard]] State& find_or_add(Slot slot);
  void changed(Slot slot, State& state);

  boost::unordered_flat_map<Slot, std::unique_ptr<State>> slots_;
  SlotSet known_;  // those of slots_
  // Every member needs a state for a moment in each slot of a transaction, so empty ones are used again.
  std::vector<std::unique_ptr<State>> spare_;
  uint64_t last_ticket_ = 0;
  uint64_t changes_ = 0;
  mutable uint64_t looks_ = 0;
};

}  // namespace chainring::node
