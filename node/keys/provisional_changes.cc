#include "node/keys/provisional_changes.h"

#include "engine/keyspace/entry.h"
#include "node/execution/paced_fiber.h"

namespace chainring::node {

ProvisionalChanges::Change& ProvisionalChanges::open(Slot slot, const TransactionId& id, engine::Pacer& pacer) {
  Change& change = changes_[{slot, id}];
  apply(slot, change, &pacer);
  return change;
}

void ProvisionalChanges::apply(Slot slot, Change& change, engine::Pacer* pacer) {
  if (std::exchange(change.applied, true)) return;
  for (const std::string& chunk : change.ops) {
    for (engine::PieceCutter pieces(chunk); !pieces.done();) {
      std::string piece;
      pieces.next(piece);
      database_.record(&change.undo);
      const Status applied = database_.apply(slot, piece);
      database_.record(nullptr);
      ASSERT(applied.ok(), "ops fit the state that they were made for, since their keys are locked");
      if (pacer != nullptr) pacer->pace(cost_of_applying(piece));
    }
  }
}

void ProvisionalChanges::add(Change& change, std::string ops, uint64_t undo_bytes) {
  change.bytes += ops.size() + undo_bytes;
  bytes_ += ops.size() + undo_bytes;
  if (change.ops.empty() || change.ops.back().size() + ops.size() > engine::kPieceBytes) {
    change.ops.push_back(std::move(ops));
  } else {
    change.ops.back().append(ops);
  }
}

std::vector<std::pair<Slot, protocol::TransactionId>> ProvisionalChanges::large(protocol::SlotRange slots) const {
  constexpr uint64_t kSmallBytesMax = uint64_t{128} << 10;  // of all together
  std::vector<std::pair<Slot, TransactionId>> found;
  uint64_t bytes = 0;
  for (auto at = changes_.lower_bound({slots.first, {}}); at != changes_.end() && at->first.first <= slots.last; ++at) {
    if (at->second.applied) bytes += at->second.bytes;
    if (at->second.applied && bytes > kSmallBytesMax) found.push_back(at->first);
  }
  return found;
}

void ProvisionalChanges::count_guests(Change& change, uint64_t bytes) {
  change.guest_bytes += bytes;
  bytes_ += bytes;
}

void ProvisionalChanges::count_drafts(Slot slot, const TransactionId& id, uint64_t bytes) {
  changes_[{slot, id}].draft_bytes += bytes;
  bytes_ += bytes;
}

bool ProvisionalChanges::is_guest(Slot slot, const TransactionId& id, std::string_view key) const {
  const auto at = changes_.find({slot, id});
  return at != changes_.end() && at->second.guests.contains(key);
}

bool ProvisionalChanges::dismiss_some_guests(Slot slot, Change& change) {
  if (change.guests.empty()) return true;
  std::string drops;
  for (size_t count = 0; count < kUndoneAtOnce && !change.guests.empty(); ++count) {
    const std::string name = std::move(change.guests.extract(change.guests.begin()).value());
    engine::TextScratch scratch;
    if (!database_.view(slot, name, engine::kGuestDatabase, scratch)) continue;
    engine::append_op(drops, {engine::OpCode::drop, engine::kGuestDatabase, name, {}});
  }
  const Status applied = database_.apply(slot, drops);
  ASSERT(applied.ok(), "what is there can be dropped");
  if (!change.guests.empty()) return false;
  bytes_ -= std::exchange(change.guest_bytes, 0);
  return true;
}

// [undo-wakes]: a client in BLPOP was not called while a step had taken the element away.
void ProvisionalChanges::take_back(Slot slot, Change& change) {
  database_.roll_back(change.undo);
  change.applied = false;
  if (!waiters_.any(slot)) return;
  for (const std::string& chunk : change.ops) waiters_.changed(slot, chunk);
}

std::vector<std::string> ProvisionalChanges::remove(Changes::iterator at) {
  take_back(at->first.first, at->second);
  for (bool done = false; !done;) done = dismiss_some_guests(at->first.first, at->second);
  bytes_ -= at->second.bytes + at->second.draft_bytes;
  return std::move(changes_.extract(at).mapped().ops);
}

// The change is looked up each time: it may be discarded meanwhile.
std::vector<std::string> ProvisionalChanges::end(Slot slot, const TransactionId& id, engine::Pacer& pacer) {
  for (auto at = changes_.find({slot, id}); at != changes_.end(); at = changes_.find({slot, id})) {
    Change& change = at->second;
    if (!database_.roll_back_some(change.undo, kUndoneAtOnce) && dismiss_some_guests(slot, change)) return remove(at);
    pacer.pace(kUndoneAtOnce * cost_of());
  }
  return {};
}

void ProvisionalChanges::hide(protocol::SlotRange slots, const TransactionId* shown) {
  for (auto at = changes_.lower_bound({slots.first, {}}); at != changes_.end() && at->first.first <= slots.last; ++at) {
    if (shown != nullptr && at->first.second == *shown) {
      apply(at->first.first, at->second, nullptr);
    } else if (at->second.applied) {
      take_back(at->first.first, at->second);
    }
  }
}

void ProvisionalChanges::discard_if(const std::function<bool(Slot)>& concerned) {
  for (auto next = changes_.begin(); next != changes_.end();) {
    const auto at = next++;
    if (concerned(at->first.first)) remove(at);
  }
}

}  // namespace chainring::node
