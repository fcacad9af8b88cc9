#include "node/transaction/part_recorder.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "engine/change/pieces.h"
#include "node/transaction/slot_notes.h"

namespace chainring::node {
namespace {

// Of uncommitted records: about two megabytes, or what takes a member some milliseconds.
constexpr size_t kUncommittedElementsMax = 8192;
// What a record with a note takes beside its ops, in a slot that is in no cache of the processor.
constexpr size_t kElementsPerRecord = 32;
// With more keys a lock covers its whole slot: every member reads them again with each note.
constexpr size_t kNotedKeysMax = 1024;

}  // namespace

void PartRecorder::note(Slot slot, std::vector<uint64_t> keys, std::span<const std::string> ops) {
  const Epoch epoch = store_.chains().epoch(slot);
  const auto add = [&](std::string_view name, std::string_view text) {
    std::string note;
    add_note(note, name, text);
    record(slot, epoch, note, cost_of(note.size()));
  };
  if (keys.size() > kNotedKeysMax) keys.clear();
  std::sort(keys.begin(), keys.end());
  const bool in_pieces = store_.needs_pieces(ops);
  add(lock_note_name(id_), encode(LockNote{std::move(keys), in_pieces || ops.empty() ? std::string_view() : ops[0]}));
  if (!in_pieces) return;
  uint64_t index = 0;
  std::string piece;
  for (const std::string& chunk : ops) {
    for (engine::PieceCutter pieces(chunk, store_.piece_bytes()); !pieces.done(); piece.clear()) {
      pieces.next(piece);
      add(piece_note_name(id_, index++), piece);
    }
  }
}

// A slot without the lock has carried out what was committed. What it did may not be committed itself.
void PartRecorder::end(Slot slot, bool committed) {
  if (!store_.locks().is_recorded(slot, id_)) return rest_on(slot, {});
  const Epoch epoch = store_.chains().epoch(slot);
  const auto replace = [&](std::string_view name, std::string_view noted) {
    std::string ops;
    remove_note(ops, name);
    if (committed) ops.append(noted);
    record(slot, epoch, ops, cost_of_applying(ops));
  };
  for (const std::string& name : piece_note_names(*store_.database(), slot, id_)) {
    replace(name, read_note(*store_.database(), slot, name));
  }
  if (!heads(slot, epoch)) fiber_.give_up();
  const std::string name = lock_note_name(id_);
  const std::string text = read_note(*store_.database(), slot, name);
  const auto lock = decode<LockNote>(text);
  ASSERT(lock.has_value(), "a lock's note has its ops");
  replace(name, lock->ops);
}

void PartRecorder::rest_on(Slot slot, std::span<const uint64_t> keys) {
  await(slot, store_.chains().rests_on(slot, keys), 1);
}

bool PartRecorder::heads(Slot slot, Epoch epoch) const {
  return store_.chains().heads(slot, 0) && store_.chains().epoch(slot) == epoch;
}

void PartRecorder::record(Slot slot, Epoch epoch, std::string_view ops, size_t cost) {
  fiber_.wait_until([&] { return store_.is_leased() || !heads(slot, epoch); });
  if (!heads(slot, epoch)) fiber_.give_up();
  cost += kElementsPerRecord;
  await(slot, store_.change(slot, now_, ops), cost);
  fiber_.pace(cost);
  wait_for_room(kUncommittedElementsMax);
}

void PartRecorder::await(Slot slot, Sequence sequence, size_t cost) {
  if (sequence <= store_.chains().committed(slot)) return;
  store_.chains().want_commit(slot, sequence);
  uncommitted_.push_back({slot, store_.chains().epoch(slot), sequence, cost});
  cost_ += cost;
}

void PartRecorder::wait_for_room(size_t cost_max) {
  for (; cost_ > cost_max; uncommitted_.pop_front()) {
    const Uncommitted& first = uncommitted_.front();
    fiber_.wait_until(
        [&] { return !heads(first.slot, first.epoch) || store_.chains().committed(first.slot) >= first.sequence; });
    if (!heads(first.slot, first.epoch)) fiber_.give_up();
    cost_ -= first.cost;
  }
}

}  // namespace chainring::node
