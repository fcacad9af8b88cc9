// Tracks the slots of a head that may hide keys from a walk.
//
// After a setback of a move, a fallback may be all that is left of its key. So each slot is *open* until the new slots
// have confirmed all its old fallbacks. TraceKeeper visits the fallbacks of an open slot again and again. The first
// whole visit finds the old ones. Later fallbacks need no confirmation, so steady fetches keep no slot open.
//
// **[walks-after-setback]** SCAN, KEYS and DBSIZE miss no key that has to move again, because a head answers them only
// for slots that are not open. It waits for commits, but not for a disk. The new era restarts the walks [walks-repeat],
// so their second pass finds these keys. DBSIZE counts the keys of its second pass.
//
// Pure. Thread-safety: none; one owner. Memory: about 100 bytes for each open slot.
#pragma once

#include <bitset>
#include <map>
#include <optional>
#include <vector>

#include "node/keys/transaction_locks.h"
#include "ring/table.h"

namespace chainring::node {

class FallbackAudit {
 public:
  void follow(const ring::Table& table, MemberId self);

  // Whether SCAN, KEYS and DBSIZE have to wait.
  [[nodiscard]] bool has_open_slots() const { return !open_.empty(); }

  // One visit runs at a time. `renamings` must change whenever fallbacks get other names.
  void begin_visit(Slot slot, const TransactionLocks& locks, uint64_t renamings);
  // Whether the fallbacks that this visit meets may be older than the setback.
  [[nodiscard]] bool finds_old_fallbacks() const { return visit_ && visit_->is_first; }
  void note_unconfirmed();
  void end_visit(uint64_t renamings);
  void abandon_visit() { visit_.reset(); }

 private:
  struct OpenSlot {
    std::optional<std::vector<protocol::TransactionId>> voted;  // when the first visit was tried
    std::optional<uint64_t> renamings;                          // at the last whole visit
  };
  struct Visit {
    Slot slot = 0;
    uint64_t renamings = 0;
    bool is_first = false;
    bool is_confirmed = true;
  };

  uint64_t era_ = 0;
  std::bitset<kSlotCount> confirmed_;  // in this era
  std::map<Slot, OpenSlot> open_;
  std::optional<Visit> visit_;  // of an open slot
};

}  // namespace chainring::node
