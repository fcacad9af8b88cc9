// Searches the slots that this node heads for keys that a change of the placement rules would move ([agreed-slot];
// docs/design/ring-changes.md).
//
// Once this node knows the change, it writes no such key any more. So one walk over a slot finds every such key, and
// when it finds none, there will be none under this epoch. Pure. Thread-safety: none; one owner.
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
  // A new table was applied. Begins anew for another change, and checks slots again that have a new epoch.
  void follow(const ring::Table& table);

  // Checks about `keys_max` more keys. `database` is nullptr while there is none.
  void work(const engine::Database* database, const Chains& chains, const protocol::Placement& placement,
            size_t keys_max);
  [[nodiscard]] bool has_work() const { return has_work_; }

  [[nodiscard]] bool under_way() const { return change_ != 0; }
  // Whether statement() has changed since the last call.
  [[nodiscard]] bool take_due();
  // REQUIRES: under_way().
  [[nodiscard]] protocol::RulesChecked statement(const Chains& chains, MemberId self) const;

 private:
  // A slot that was checked to its end under `epoch`, when its records up to `through` were applied.
  struct Checked {
    Epoch epoch = 0;
    Sequence through = 0;
  };

  TableVersion change_ = 0;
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
