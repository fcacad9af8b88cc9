// The slots that this node headed at the cut of one backup, with their snapshot (docs/design/backups.md).
//
// Work that was in flight at the cut goes on. This class tells the snapshot when that work has ended in a slot.
//
// Pure. Thread-safety: none; one owner. The store is not owned and outlives it.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "engine/snapshot/snapshot.h"
#include "node/store/store.h"

namespace chainring::node {

class SlotsAtCut {
 public:
  // `now` is the time of keys. REQUIRES: the node has its lease and heads the slots, and nothing has run since its cut
  // number has reached `cut`.
  SlotsAtCut(Store& store, protocol::Cut cut, std::vector<protocol::SlotRange> slots, Millis now,
             bool tells_deadlines = false);

  [[nodiscard]] const std::vector<protocol::SlotRange>& slots() const { return slots_; }
  [[nodiscard]] engine::Snapshot& snapshot() { return *snapshot_; }
  // Whether this node leads the transaction, and had decided it at the cut [backup-decided].
  [[nodiscard]] bool was_decided(const protocol::TransactionId& id) const { return decided_.contains(id); }
  // Whether the node has headed all its slots ever since the cut [backup-coverage].
  [[nodiscard]] bool is_still_headed() const;
  // Settles the slots in which the work from before the cut has ended. Returns false if the node has stopped heading a
  // slot before that. The snapshot must not be used then.
  [[nodiscard]] bool settle();
  [[nodiscard]] bool is_settled() const { return open_.empty(); }

 private:
  // What was in flight in a slot at the cut.
  struct Open {
    Sequence applied = 0;
    std::vector<protocol::TransactionId> holders;  // of locks
  };

  void note_work_in(Slot slot);
  [[nodiscard]] bool has_ended(Slot slot, const Open& open) const;

  Store& store_;
  const protocol::Cut cut_;
  const std::vector<protocol::SlotRange> slots_;
  std::vector<std::pair<Slot, Epoch>> epochs_;  // of all slots, ascending
  std::map<std::pair<Slot, Epoch>, Open> open_;
  std::set<protocol::TransactionId> decided_;
  std::unique_ptr<engine::Snapshot> snapshot_;
};

}  // namespace chainring::node
