// Searches the slots that this node heads for keys that a change of the placement rules would move ([agreed-slot];
// docs/design/ring-changes.md).
//
// Once this node knows the change, it writes no such key any more. So one walk over a slot finds every such key, and
// when it finds none, there will be none under this epoch. A key that would become a lock is waited for if it
// expires soon, and its slot is walked again then [lock-patterns].
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <utility>
#include <vector>

#include "engine/copying_cursor.h"
#include "engine/database.h"
#include "node/chain/chain.h"
#include "ring/table.h"

namespace chainring::node {

class MovedKeysCheck {
 public:
  // As AppendLog counts them.
  struct Marks {
    uint64_t written = 0;
    uint64_t synced = 0;
  };

  // A new table was applied. Begins anew for another change, and checks slots again that have a new epoch.
  void follow(const ring::Table& table);

  // Checks about `keys_max` more keys. `database` is nullptr while there is none. `now` is the time of keys.
  // Call it in each turn: only has_work() asks for a turn at once.
  void work(const engine::Database* database, const Chains& chains, const protocol::Placement& placement,
            size_t keys_max, Millis now);
  [[nodiscard]] bool has_work() const { return has_work_; }

  [[nodiscard]] bool under_way() const { return change_ != 0; }
  // Whether statement() has changed since the last call.
  [[nodiscard]] bool take_due();
  // Call it for each heartbeat too, because it leaves a slot out until the logs have settled [rules-after-logs].
  // REQUIRES: under_way().
  [[nodiscard]] protocol::RulesChecked statement(const Chains& chains, const ring::Table& table, MemberId self,
                                                 Marks marks);

 private:
  // A slot that was checked to its end under `epoch`, when its records up to `through` were applied.
  struct Checked {
    Epoch epoch = 0;
    Sequence through = 0;
    Millis again_at = 0;  // when the last key that is waited for expires; 0: there is none
    uint64_t marks = 0;   // that were written when those records were seen to be committed; 0: they are not yet
  };

  void look_at(const engine::Database& database, const protocol::Placement& placement, Slot slot, std::string_view key,
               Millis now);

  TableVersion change_ = 0;
  Millis waits_until_ = 0;        // at most, for keys to expire; 0 before the first walk
  Millis again_at_ = INT64_MAX;   // the earliest of all slots
  std::vector<Checked> checked_;  // by slot; empty when there is no change
  uint32_t slot_ = 0;             // where the walk is
  engine::CopyCursor cursor_;
  std::pair<Slot, Epoch> cursor_of_;  // the slot and epoch that cursor_ belongs to
  std::string example_;
  bool found_ = false;
  bool has_work_ = false;
  bool due_ = false;
};

}  // namespace chainring::node
