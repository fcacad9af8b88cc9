#include "node/moving/move_walk.h"

#include <algorithm>

#include "engine/keyspace/entry.h"
#include "engine/step.h"
#include "node/keys/slot_notes.h"
#include "session/client/connections.h"

namespace chainring::node {
namespace {

constexpr size_t kCostOfWalkedKey = 16;  // it is matched against two lists of rules, and measured
constexpr size_t kKeysWalkedAtOnce = 16;
constexpr Micros kRestBetweenPasses = 20 * kMicrosPerMilli;
constexpr Micros kRestWithoutSlots = 250 * kMicrosPerMilli;  // until a change of chains may have brought some
// A travelling value takes a transaction's memory several times: as a reply, as ops, and in two undo logs.
constexpr uint64_t kCopiesOfTravellingValue = 4;

// A full cache evicts other keys for those that come, but it should keep most of them. The keys that it may not evict
// make no room.
void add_room_for_moved_keys(const protocol::StoredBytes& stored, protocol::MoveReport& report) {
  report.unused_bytes = stored.usable - std::min(stored.usable, stored.all);
  report.free_bytes = report.unused_bytes + stored.evictable / 4;
  if (stored.kept > 0)  // [kept-forecast]
    report.free_bytes = std::min(report.free_bytes, stored.kept_max - std::min(stored.kept_max, stored.kept));
}

// Probes and monitors are connected to nodes too.
uint64_t count_clients_of_keys(const session::Clients& sessions) {
  return static_cast<uint64_t>(std::ranges::count_if(sessions.connections().by_id(), [](const auto& entry) {
    const protocol::CommandSpec* const last = entry.second->last_command;
    return last != nullptr && (protocol::takes_keys(*last) || last->id == protocol::CommandId::exec);
  }));
}

}  // namespace

void MoveWalk::follow_table() {
  const protocol::TableMessage& map = view_.table.message();
  if (map.rules_change == 0 || view_.table.placement().holds_keys_back() || map.ranges.empty()) return state_.reset();
  if (state_ && state_->change == map.rules_change) return;
  state_ = State{map.rules_change, mover_.keys_moved()};
  if (!view_.table.placement().is_moving()) state_->count.emplace();
}

Micros MoveWalk::next_tick() const {
  if (!state_ || !view_.serving() || mover_.sweeps() > 0 || !traces_.has_room()) return kNever;
  return std::max({view_.now.mono, state_->rests_until, state_->count ? 0 : view_.paused_until});
}

void MoveWalk::work(size_t keys_max) {
  if (view_.now.mono < next_tick()) return;
  State& state = *state_;
  if (state.is_sweeping) {
    mover_.sweep(state.found.take(store_));
    state.is_sweeping = state.found.size() > 0;
    return;
  }
  const size_t found_max =
      std::min<size_t>(SweepQueue::kKeysMax, transaction_bytes_max(view_.settings) / 4 / SweepQueue::kBytesPerKey);
  for (size_t looked_at = 0; looked_at < keys_max && !state.is_sweeping;) {
    while (state.next < kSlotCount && !is_open(state.next)) ++state.next;
    if (state.next == kSlotCount) return end_pass();
    looked_at += 1 + kCostOfWalkedKey * walk_some(state.next);
    state.is_sweeping = state.found.size() > found_max;
  }
}

// Whether the slot has to be walked, and can be now.
bool MoveWalk::is_open(Slot slot) {
  if (!store_.chains().heads(slot, 0) || check_.is_checked(slot, store_.chains().epoch(slot))) return false;
  state_->has_slots_left = true;
  return can_inspect(store_, slot);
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

// The transactions that the slot has committed as their leader, and that some participant has not carried out yet.
std::vector<protocol::TransactionId> MoveWalk::decisions_of(Slot slot) const {
  std::vector<protocol::TransactionId> ids;
  const auto found = store_.prepared.decisions().find(slot);
  if (found == store_.prepared.decisions().end()) return ids;
  for (const Decision& decision : found->second) ids.push_back(decision.id);
  return ids;
}

// Looks at a few keys, and returns their number.
size_t MoveWalk::walk_some(Slot slot) {
  State& state = *state_;
  const protocol::Placement& placement = view_.table.placement();
  SlotProgress& progress = progress_of(slot);
  size_t keys = 0;
  if (state.count ? !state.count->has(slot) : !progress.cursor.at_end()) {
    if (!state.count) store_.provisional->hide({slot, slot});  // a key that a step has taken may come back
    keys = store_.database()->walk(slot, progress.cursor, kKeysWalkedAtOnce, [&](std::string_view key) {
      if (!placement.has_two_slots(key) || (!state.count && placement.other_slot_of(key) != slot)) return;
      progress.is_clean = false;
      take_key(slot, progress.cursor.db, key);
    });
    if (!progress.cursor.at_end()) return keys;
    if (!state.count && progress.is_clean) progress.awaited = decisions_of(slot);
  }
  // The new slot of a swept key may still be building its value [move-ends-usable].
  if (std::ranges::find_first_of(progress.awaited, decisions_of(slot)) != progress.awaited.end()) {
    ++state.next;
    return keys;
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

void MoveWalk::take_key(Slot slot, uint8_t db, std::string_view key) {
  const engine::Database& database = *store_.database();
  const protocol::Placement& placement = view_.table.placement();
  if (!state_->count) return state_->found.add({database.hash_of(key), slot, db}, placement.slot_of(key));
  engine::TextScratch scratch;
  state_->count->add_key(slot, placement.other_slot_of(key), *database.view(slot, key, db, scratch));
}

void MoveWalk::end_pass() {
  state_->is_sweeping = state_->found.size() > 0;
  state_->next = 0;
  state_->rests_until =
      view_.now.mono + (std::exchange(state_->has_slots_left, false) ? kRestBetweenPasses : kRestWithoutSlots);
  if (std::exchange(state_->has_news, false)) check_.report_soon();
}

protocol::MoveReport MoveWalk::report() const {
  if (!state_) return {};
  if (!state_->count) return {.keys_moved = mover_.keys_moved() - state_->moved_before, .obstacle = mover_.obstacle()};
  protocol::MoveReport report = state_->count->report(view_.table);
  if (store_.memory.max() != 0) add_room_for_moved_keys(store_.memory.stored_bytes(), report);
  report.key_bytes_max = transaction_bytes_max(view_.settings) / kCopiesOfTravellingValue;
  report.direct_clients = count_clients_of_keys(sessions_);
  report.is_visited = requests_.is_visited();
  return report;
}

}  // namespace chainring::node
