#include "node/store/prepared_writes.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "engine/change/pieces.h"
#include "engine/keyspace/key_store.h"

namespace chainring::node {
namespace {

// Of uncommitted records: about two megabytes, or what takes a member some milliseconds.
constexpr size_t kUncommittedElementsMax = 8192;
// What a record with a note takes beside its ops, in a slot that is in no cache of the processor.
constexpr size_t kElementsPerRecord = 32;
// With more keys a lock covers its whole slot: every member reads them again with each note.
constexpr size_t kNotedKeysMax = 1024;
constexpr size_t kUsualRecordBytes = 256;

}  // namespace

void PreparedWrites::refresh_notes(Slot slot) {
  if (std::exchange(note_changes_, database_->note_changes()) != database_->note_changes()) read_notes_of(slot);
}

[[gnu::noinline]] void PreparedWrites::read_notes_of(Slot slot) {
  SlotNotes notes = read_notes(*database_, slot);
  locks_.set_recorded(slot, std::move(notes.locks));
  if (notes.decisions.empty()) {
    decisions_.erase(slot);
  } else {
    decisions_[slot] = std::move(notes.decisions);
  }
}

bool PreparedWrites::needs_pieces(std::span<const std::string> ops, size_t borrowed_bytes) const {
  if (ops.size() != 1) return !ops.empty();
  return ops[0].size() + borrowed_bytes > engine::kPiecesInOneRecord * piece_bytes_ || engine::is_long(ops[0]);
}

void PreparedWrites::apply_own(Slot slot, std::string_view ops) {
  const Status applied = database_->apply(slot, ops);
  ASSERT(applied.ok(), "ops fit the state that they were made for, since their keys were locked");
  refresh_notes(slot);
}

std::vector<uint64_t> PreparedWrites::changed_keys(std::string_view ops) {
  std::vector<uint64_t> keys = committer_.keys_of(ops);
  if (keys.empty()) ++whole_slot_changes_;
  std::ranges::reverse(keys);  // members load the first key ahead, and the ops begin with those on notes
  return keys;
}

Sequence PreparedWrites::change(Slot slot, Millis now, std::string_view ops, const protocol::TransactionDate& date) {
  engine::KeyStore& keys = database_->store();
  const protocol::Cut present = keys.cut();
  keys.set_cut(std::min(present, date.cut));
  apply_own(slot, ops);
  keys.set_cut(present);
  const StreamBacklog::Dated dated(chains_.stream(), date);
  return committer_.append(slot, now, ops, changed_keys(ops));
}

void PreparedWrites::decide(Decision decision, Millis now, std::string_view ops,
                            std::span<const Committer::Answered> answers, bool only_moves) {
  decision.date = chains_.stream().date_now(only_moves);
  const Slot home = decision.id.home;
  engine::Ops record;
  std::string& all = record.bytes_of(home);
  if (!decision.slots.empty()) {
    add_note(all, decision_note_name(decision.id), decision.text());
    decided_.push_back(home);
  }
  apply_own(home, all.append(ops));
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
    if (engine::is_message(op.code)) record.note(engine::Ops::kMessage);
  });
  const StreamBacklog::Dated dated(chains_.stream(), decision.date);
  committer_.settle_together(answers, chains_.execution_time(home, now), record, changed_keys(all));
}

PartRecorder PreparedWrites::recorder(PacedFiber& fiber, const protocol::TransactionId& id, Millis now) {
  return {*this, database_, chains_, locks_, fiber, id, now};
}

// The first record marks the pieces as incomplete, and the last one removes that mark [begun-is-finished].
void PartRecorder::note(Slot slot, std::vector<uint64_t> keys, std::span<const std::string> ops,
                        DatabaseSet databases) {
  const Epoch epoch = chains_.epoch(slot);
  if (keys.size() > kNotedKeysMax) keys.clear();
  std::sort(keys.begin(), keys.end());
  const bool in_pieces = prepared_.needs_pieces(ops);
  std::string notes;  // of the next record
  notes.reserve(kUsualRecordBytes);
  add_note(notes, lock_note_name(id_),
           LockNote{std::move(keys), in_pieces || ops.empty() ? std::string_view() : ops[0], databases}.text());
  if (!in_pieces) return record(slot, epoch, notes, cost_of(notes.size()));
  const std::string incomplete = piece_note_name(id_, kIncompletePiece);
  add_note(notes, incomplete, {});
  uint64_t index = 0;
  std::string piece;
  for (const std::string& chunk : ops) {
    for (engine::PieceCutter pieces(chunk, prepared_.piece_bytes(), staged_note_name(id_)); !pieces.done();
         piece.clear()) {
      record(slot, epoch, notes, cost_of(notes.size()));
      notes.clear();
      pieces.next(piece);
      add_note(notes, piece_note_name(id_, index++), piece);
    }
  }
  remove_note(notes, incomplete);
  record(slot, epoch, notes, cost_of(notes.size()));
}

// A slot without the lock has carried out what was committed. What it did may not be committed itself.
//
// The marks differ from `committed` only when this slot or home has gone back in time. The record that removes the
// first piece marks which way the slot has taken, and the record that ends the lock removes the marks.
void PartRecorder::end(Slot slot, bool committed, const protocol::TransactionDate& date) {
  date_ = date;
  if (!locks_.is_recorded(slot, id_)) return rest_on(slot, {});
  const Epoch epoch = chains_.epoch(slot);
  std::vector<std::string> pieces = piece_note_names(*database_, slot, id_);
  const std::string incomplete = pieces.empty() ? std::string() : piece_note_name(id_, kIncompletePiece);
  const std::string begun = pieces.empty() ? std::string() : piece_note_name(id_, kBegunPiece);
  bool is_incomplete = std::erase(pieces, incomplete) > 0;
  bool has_begun = std::erase(pieces, begun) > 0;
  const bool carries_out = !is_incomplete && (committed || has_begun);

  std::string ops;  // of the next record
  ops.reserve(kUsualRecordBytes);
  const auto replace = [&](std::string_view name, std::string_view noted) {
    remove_note(ops, name);
    if (carries_out) ops.append(noted);
    record(slot, epoch, ops, cost_of_applying(ops));
    ops.clear();
  };
  if (!pieces.empty() && !is_incomplete && !has_begun) {
    (carries_out ? has_begun : is_incomplete) = true;
    add_note(ops, carries_out ? begun : incomplete, {});
  }
  for (const std::string& name : pieces) replace(name, read_note(*database_, slot, name));
  if (!chains_.heads_under(slot, epoch)) fiber_.give_up();
  if (is_incomplete) remove_note(ops, incomplete);
  if (has_begun) remove_note(ops, begun);
  const std::string name = lock_note_name(id_);
  const std::string text = read_note(*database_, slot, name);
  replace(name, LockNote::of(text).ops);
}

// The draft exists before any op is staged, so whoever removes an abandoned draft finds that op too.
void PartRecorder::extend_draft(Slot slot, std::string_view name, std::string_view ops) {
  date_.only_moves = true;  // no follower needs it [stream-goes-on]
  const Epoch epoch = chains_.epoch(slot);
  const engine::KeyStore& keys = database_->store();
  std::string piece;
  if (keys.find(keys.key_in(slot, name, engine::kArrivalDatabase)) == nullptr)
    engine::append_op(piece, {engine::OpCode::set, engine::kArrivalDatabase, name, {}});
  for (engine::PieceCutter pieces(ops, prepared_.piece_bytes(), staged_note_name(id_)); !pieces.done(); piece.clear()) {
    pieces.next(piece);
    record(slot, epoch, piece, cost_of_applying(piece));
  }
}

void PartRecorder::rest_on(Slot slot, std::span<const uint64_t> keys) { await(slot, chains_.rests_on(slot, keys), 1); }

void PartRecorder::record(Slot slot, Epoch epoch, std::string_view ops, size_t cost) {
  fiber_.wait_until(
      [&] { return (prepared_.is_leased() && !prepared_.waits_for_disk()) || !chains_.heads_under(slot, epoch); });
  if (!chains_.heads_under(slot, epoch)) fiber_.give_up();
  cost += kElementsPerRecord;
  await(slot, prepared_.change(slot, now_, ops, date_), cost);
  fiber_.pace(cost);
  wait_for_room(kUncommittedElementsMax);
}

void PartRecorder::await(Slot slot, Sequence sequence, size_t cost) {
  if (sequence <= chains_.committed(slot)) return;
  chains_.want_commit(slot, sequence);
  uncommitted_.push_back({slot, chains_.epoch(slot), sequence, cost});
  cost_ += cost;
}

void PartRecorder::wait_for_room(size_t cost_max) {
  for (; cost_ > cost_max; uncommitted_.pop_front()) {
    const Uncommitted& first = uncommitted_.front();
    fiber_.wait_until([&] {
      return !chains_.heads_under(first.slot, first.epoch) || chains_.committed(first.slot) >= first.sequence;
    });
    if (!chains_.heads_under(first.slot, first.epoch)) fiber_.give_up();
    cost_ -= first.cost;
  }
}

}  // namespace chainring::node
