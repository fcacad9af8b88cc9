// What steps have changed in the database of a head, before their transaction's outcome. No record has these changes.
//
// Who reads a changed key waits for its lock [key-isolation]. Who looks at a whole slot does not wait: small changes
// are taken back for that one, and applied again before the next step.
//
// Pure. Thread-safety: none; one owner. The database and the waiters are not owned and outlive it.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/database.h"
#include "engine/keyspace/undo.h"
#include "engine/pacer.h"
#include "node/keys/key_waiters.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::node {

class ProvisionalChanges {
 public:
  using TransactionId = protocol::TransactionId;

  // Of one attempt in one slot.
  struct Change {
    engine::Undo undo;
    std::vector<std::string> ops;               // in chunks, so that none is copied as they grow
    bool applied = true;                        // the database has all of the ops
    std::set<std::string, std::less<>> guests;  // keys of other slots, in engine::kGuestDatabase
    uint64_t bytes = 0;                         // of its ops and undo log
    uint64_t guest_bytes = 0;
    uint64_t draft_bytes = 0;
  };

  ProvisionalChanges(engine::Database& database, KeyWaiters& waiters) : database_(database), waiters_(waiters) {}
  ~ProvisionalChanges() {
    discard_if([](Slot) { return true; });
  }
  ProvisionalChanges(const ProvisionalChanges&) = delete;
  ProvisionalChanges& operator=(const ProvisionalChanges&) = delete;

  [[nodiscard]] uint64_t bytes() const { return bytes_; }  // of ops, undo logs, guests and drafts
  // The changes in these slots for which hide() would take long. Who can, waits for their outcome instead.
  [[nodiscard]] std::vector<std::pair<Slot, TransactionId>> large(protocol::SlotRange slots) const;

  // The attempt's change, applied, for a step. Lifetime: until end() or discard_if(). REQUIRES: the slot is kept busy.
  Change& open(Slot slot, const TransactionId& id, engine::Pacer& pacer);
  // A step has made these ops, and the undo log has grown by so much.
  void add(Change& change, std::string ops, uint64_t undo_bytes);
  [[nodiscard]] bool is_guest(Slot slot, const TransactionId& id, std::string_view key) const;
  void count_guests(Change& change, uint64_t bytes);                      // they have grown by so much
  void count_drafts(Slot slot, const TransactionId& id, uint64_t bytes);  // the same
  // Drops up to kUndoneAtOnce guests. Returns whether none is left.
  [[nodiscard]] bool dismiss_some_guests(Slot slot, Change& change);
  // Takes the change back for good, and returns its ops.
  std::vector<std::string> end(Slot slot, const TransactionId& id, engine::Pacer& pacer);

  // These do not give way. REQUIRES: no step is suspended in the slots.
  // Leaves the slots as their records say, but for the changes of `shown`.
  void hide(protocol::SlotRange slots, const TransactionId* shown = nullptr);
  // Takes all changes back for good.
  void discard_if(const std::function<bool(Slot)>& concerned);

 private:
  using Changes = std::map<std::pair<Slot, TransactionId>, Change>;

  void apply(Slot slot, Change& change, engine::Pacer* pacer);
  void take_back(Slot slot, Change& change);
  std::vector<std::string> remove(Changes::iterator at);

  engine::Database& database_;
  KeyWaiters& waiters_;
  Changes changes_;
  uint64_t bytes_ = 0;
};

}  // namespace chainring::node
