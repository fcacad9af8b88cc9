#include "node/moving/move_walk.h"

#include <algorithm>

#include "engine/keyspace/entry.h"
#include "engine/step.h"
#include "node/keys/slot_notes.h"

namespace chainring::node {
namespace {

// A sweep locks its keys until it ends, so it is kept short. Only its last key exceeds this.
constexpr uint64_t kSweepBytes = uint64_t{256} << 10;
constexpr Micros kRestBetweenPasses = 20 * kMicrosPerMilli;
// A travelling value takes a transaction's memory several times: as a reply, as ops, and in two undo logs.
constexpr uint64_t kCopiesOfTravellingValue = 4;

// A full cache evicts other keys for those that come, but it should keep most of them.
uint64_t room_for_moved_keys(const MemoryLimit& memory) {
  if (memory.max() == 0) return UINT64_MAX;
  const uint64_t usable = memory.max() - 2 * (memory.max() / kNearLimitParts);
  const uint64_t unused = usable - std::min(usable, memory.level());
  return memory.evicts() ? std::max(unused, memory.max() / 4) : unused;
}

}  // namespace

void MoveWalk::follow_table() {
  const protocol::TableMessage& map = view_.table.message();
  if (map.rules_change == 0 || view_.table.placement().holds_keys_back() || map.ranges.empty()) return state_.reset();
  if (state_ && state_->change == map.rules_change) return;
  state_ = State{map.rules_change, mover_.keys_moved()};
  if (!view_.table.placement().is_moving()) state_->count.emplace();
}

// A pass waits for the sweeps of the last one, because it would find their keys again.
Micros MoveWalk::next_tick() const {
  if (!state_ || !view_.serving()) return kNever;
  if (mover_.sweeps() >= (state_->rests_until != 0 ? 1 : KeyMover::kSweepsMax)) return kNever;
  return std::max({view_.now.mono, state_->rests_until, state_->count ? 0 : view_.paused_until});
}

void MoveWalk::work(size_t keys_max) {
  if (view_.now.mono < next_tick()) return;
  State& state = *state_;
  state.rests_until = 0;
  for (size_t looked_at = 0; looked_at < keys_max && mover_.sweeps() < KeyMover::kSweepsMax;) {
    while (state.next < kSlotCount && !is_open(state.next)) ++state.next;
    if (state.next == kSlotCount) return end_pass();
    looked_at += 1 + walk_some(state.next);
    if (state.keys.size() >= KeyMover::kBatchKeysMax || state.bytes >= kSweepBytes) send_sweep();
  }
}

// Whether the slot has to be walked, and can be now.
bool MoveWalk::is_open(Slot slot) const {
  return store_.chains().heads(slot, 0) && !check_.is_checked(slot, store_.chains().epoch(slot)) &&
         !store_.busy.contains(slot) && store_.provisional->large({slot, slot}).empty();
}

// A key can get behind the cursor in three ways: under another head, by SWAPDB, and by a transaction that had voted
// before the move began [pinned-keys]. A count need not be that exact.
MoveWalk::SlotProgress& MoveWalk::progress_of(Slot slot) {
  SlotProgress& progress = state_->begun[slot];
  const Epoch epoch = store_.chains().epoch(slot);
  const uint64_t changes = store_.prepared.whole_slot_changes();
  if (state_->count || (progress.epoch == epoch && progress.whole_slot_changes == changes)) return progress;
  progress = {epoch, changes};
  for_each_locked_key(*store_.database(), slot, [&](std::string_view key) {
    if (view_.table.placement().slot_of(key) != slot) progress.is_clean = false;
  });
  return progress;
}

// Looks at a few keys, and returns their number.
size_t MoveWalk::walk_some(Slot slot) {
  State& state = *state_;
  const protocol::Placement& placement = view_.table.placement();
  SlotProgress& progress = progress_of(slot);
  size_t keys = 0;
  if (!state.count || !state.count->has(slot)) {
    if (!state.count) store_.provisional->hide({slot, slot});  // a key that a step has taken may come back
    keys = store_.database()->walk(slot, progress.cursor, 1, [&](std::string_view key) {
      if (!placement.has_two_slots(key) || (!state.count && placement.other_slot_of(key) != slot)) return;
      progress.is_clean = false;
      take_key(slot, progress.cursor.db, key);
    });
    if (!progress.cursor.at_end()) return keys;
  }
  if (state.count) state.count->end_slot(slot, *store_.database());
  if (state.count || progress.is_clean) {
    check_.note_checked(slot, store_.chains().view(slot));
    state.has_news = true;
  }
  state.begun.erase(slot);
  ++state.next;
  return keys;
}

// A key for which the sweep has no room is left to the next pass.
void MoveWalk::take_key(Slot slot, uint8_t db, std::string_view key) {
  State& state = *state_;
  engine::TextScratch scratch;
  const engine::KeyView value = *store_.database()->view(slot, key, db, scratch);
  if (state.count) return state.count->add_key(slot, view_.table.placement().other_slot_of(key), value);
  if (state.bytes >= kSweepBytes) return;
  state.home = slot;
  state.keys.emplace_back(key);
  state.bytes += engine::travelling_bytes(value);
}

void MoveWalk::send_sweep() {
  state_->bytes = 0;
  if (!state_->keys.empty()) mover_.sweep(state_->home, std::exchange(state_->keys, {}));
}

void MoveWalk::end_pass() {
  send_sweep();
  state_->next = 0;
  state_->rests_until = view_.now.mono + kRestBetweenPasses;
  if (std::exchange(state_->has_news, false)) check_.report_soon();
}

protocol::MoveReport MoveWalk::report() const {
  if (!state_) return {};
  if (!state_->count) return {.keys_moved = mover_.keys_moved() - state_->moved_before, .obstacle = mover_.obstacle()};
  protocol::MoveReport report = state_->count->report(view_.table);
  report.free_bytes = room_for_moved_keys(store_.memory);
  report.key_bytes_max = transaction_bytes_max(view_.settings) / kCopiesOfTravellingValue;
  report.direct_clients = sessions_.count();
  report.is_visited = requests_.is_visited();
  return report;
}

}  // namespace chainring::node
