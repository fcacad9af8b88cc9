// Visits the slots that this node heads, to count the keys that new placement rules would move, or to have them moved
// (docs/design/moving-keys.md). It makes one pass after the other, and leaves out the slots that MovedKeysCheck has
// under their present epoch. During a move, a slot gets there after a whole walk that has met no such key [move-ends].
//
// **[move-ends-usable]** A move does not end while a new slot is still building a large value. The previous slot is
// reported only when its sweeps and fetches have been carried out everywhere.
//
// Pure. Thread-safety: none; one owner. The arguments of the constructor outlive it.
#pragma once

#include <map>
#include <optional>

#include "node/keys/moved_keys_check.h"
#include "node/moving/key_mover.h"
#include "node/moving/move_count.h"
#include "node/moving/sweep_queue.h"
#include "node/moving/trace_keeper.h"
#include "node/serve/request_scheduler.h"

namespace chainring::node {

class MoveWalk {
 public:
  MoveWalk(const NodeView& view, Store& store, MovedKeysCheck& check, KeyMover& mover, const TraceKeeper& traces,
           const RequestScheduler& requests, const session::Clients& sessions)
      : view_(view),
        store_(store),
        check_(check),
        mover_(mover),
        traces_(traces),
        requests_(requests),
        sessions_(sessions) {}

  // Call it for each new cluster map.
  void follow_table();
  // Looks at about `keys_max` keys. Call it in each turn of a change of the rules.
  void work(size_t keys_max);
  [[nodiscard]] Micros next_tick() const;
  [[nodiscard]] bool is_at_work() const { return state_.has_value(); }
  [[nodiscard]] protocol::MoveReport report() const;
  // Whether the slot must not be reported yet, even if it has been walked [moved-keys-durable].
  [[nodiscard]] bool holds_back(Slot slot) const { return traces_.has_fallbacks(slot); }

 private:
  // The walk over one slot. It outlasts a pass that finds the slot busy.
  struct SlotProgress {
    Epoch epoch = 0;
    uint64_t whole_slot_changes = 0;  // see PreparedWrites
    engine::CopyCursor cursor = {};
    bool is_clean = true;
    std::vector<protocol::TransactionId> awaited = {};  // its decisions at the end of the walk
  };
  // Of one phase.
  struct State {
    TableVersion change = 0;
    uint64_t moved_before = 0;
    std::optional<MoveCount> count = {};  // unless keys are moving
    std::map<Slot, SlotProgress> begun = {};
    Slot next = 0;
    Micros rests_until = 0;
    bool has_news = false;        // this pass has finished a slot
    bool has_slots_left = false;  // this pass has met a slot that had to be walked
    SweepQueue found = {};
    bool is_sweeping = false;  // the walk goes on when `found` is empty
  };

  [[nodiscard]] bool is_open(Slot slot);
  [[nodiscard]] std::vector<protocol::TransactionId> decisions_of(Slot slot) const;
  [[nodiscard]] SlotProgress& progress_of(Slot slot);
  [[nodiscard]] size_t walk_some(Slot slot);
  void take_key(Slot slot, uint8_t db, std::string_view key);
  void end_pass();

  const NodeView& view_;
  Store& store_;
  MovedKeysCheck& check_;
  KeyMover& mover_;
  const TraceKeeper& traces_;
  const RequestScheduler& requests_;
  const session::Clients& sessions_;
  std::optional<State> state_;
};

}  // namespace chainring::node
