// Searches the slots that this node heads for keys that a change of the placement rules would move ([agreed-slot];
// docs/design/ring-changes.md).
//
// A slot is closed to such keys before its walk begins. So one walk finds every such key, and when it finds none, there
// will be none under this epoch. The part with a key that would become a lock is opened again, so that the holder can
// renew and release it. The slot is walked again when that key is gone [lock-patterns].
//
// When keys are counted or moved instead, MoveWalk visits the slots, and this class only reports them.
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "engine/copying_cursor.h"
#include "engine/database.h"
#include "node/chain/chain.h"
#include "node/execution/moved_keys_gate.h"
#include "node/keys/transaction_locks.h"
#include "protocol/rules_change.h"
#include "ring/table.h"

namespace chainring::node {

// How many members of the slot's chain have an append-only log in this state.
[[nodiscard]] size_t count_logs(const ring::Table& table, Slot slot, protocol::LogState state);
// Whether the log of any of them is switched on.
[[nodiscard]] bool has_logs(const ring::Table& table, Slot slot);

class MovedKeysCheck {
 public:
  // As AppendLog counts them.
  struct Marks {
    uint64_t written = 0;
    uint64_t synced = 0;
  };

  struct Keys {
    const engine::Database& database;
    const Chains& chains;
    const TransactionLocks& locks;
    const protocol::Placement& placement;
    MovedKeysGate& gate;
  };

  // A new table was applied. Begins anew for another change, and checks slots again that have a new epoch.
  void follow(const ring::Table& table, MovedKeysGate& gate);

  // Returns whether the gate has just become overdue. Call it in each turn. REQUIRES: under_way().
  [[nodiscard]] bool note_time(MovedKeysGate& gate, Micros now);

  // Checks about `keys_max` more keys. Call it in each turn: only has_work() asks for a turn at once.
  // REQUIRES: no execution is suspended.
  void work(const Keys& keys, size_t keys_max, Micros now);
  [[nodiscard]] bool has_work() const { return has_work_; }

  [[nodiscard]] bool is_checked(Slot slot, Epoch epoch) const { return checked_[slot].epoch == epoch; }
  void note_checked(Slot slot, const Chains::View& view) { checked_[slot] = {view.epoch, view.applied}; }
  void report_soon() { due_ = true; }

  [[nodiscard]] bool under_way() const { return change_ != 0; }
  // Whether statement() has changed since the last call.
  [[nodiscard]] bool take_due();
  // Call it for each heartbeat too, because it leaves a slot out until the logs have settled [rules-after-logs].
  // It also leaves out the slots for which `holds_back` is true. REQUIRES: under_way().
  [[nodiscard]] protocol::RulesChecked statement(const Chains& chains, const ring::Table& table, MemberId self,
                                                 Marks marks, const std::function<bool(Slot)>& holds_back = {});

 private:
  // A slot that was checked to its end under `epoch`, when its records up to `through` were applied.
  struct Checked {
    Epoch epoch = 0;
    Sequence through = 0;
    Micros held_since = kNever;  // when a walk first met a key that is waited for
    uint64_t marks = 0;          // that were written when those records were seen to be committed; 0: they are not yet
  };

  // Returns whether the slot's walk has ended. It takes its work from `keys_left`.
  [[nodiscard]] bool walk(const Keys& keys, Slot slot, size_t& keys_left, Micros now);
  void check_held(const Keys& keys, Micros now);
  [[nodiscard]] bool has_holders(Slot slot) const;
  void hold(const Keys& keys, Slot slot, std::string_view key, Micros now);
  void refuse();

  TableVersion change_ = 0;
  Micros began_at_ = kNever;
  std::vector<Checked> checked_;  // by slot; empty when there is no change
  uint32_t slot_ = 0;             // where the walk is
  engine::CopyCursor cursor_;
  std::pair<Slot, Epoch> cursor_of_;  // the slot and epoch that cursor_ belongs to
  std::map<Slot, std::string> held_;  // the open parts (MovedKeysGate), each with the key that it waits for
  std::bitset<kSlotCount> reclosed_;  // the slots in which a part has closed since their last walk began
  protocol::KeysInTheWay found_;      // with any, the change is refused
  bool has_work_ = false;
  bool due_ = false;
};

}  // namespace chainring::node
