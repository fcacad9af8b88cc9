// The head's part in transactions over several slots: requests that wait for locked keys, steps, and records that
// change notes (node/transaction/participant.h decides, this carries out).

#include <algorithm>
#include <utility>

#include "engine/change/pieces.h"
#include "node/serve/store.h"

namespace chainring::node {
namespace {

using Use = TransactionLocks::Use;

Use use_of(bool writes) { return writes ? Use::write : Use::read; }

}  // namespace

// Scripts tell which keys they use, and ScriptKeys stops at those that are locked.
std::optional<uint64_t> Store::line_up(const Execution& execution) {
  if (!locks_.any(execution.slot)) return std::nullopt;
  key_hashes_.clear();
  if (find_keys(*execution.command, execution.args, execution.slot) != KeysAt::here) return std::nullopt;
  if (touches_unknown_keys(*execution.command)) key_hashes_.clear();
  if (protocol::runs_script(*execution.command)) {
    const std::span<const uint64_t> met = locks_.met(execution.slot);
    key_hashes_.insert(key_hashes_.end(), met.begin(), met.end());
    if (key_hashes_.empty()) return std::nullopt;
    if (!met.empty()) return line_up(execution.slot, Use::write);
  }
  return line_up(execution.slot, use_of(protocol::may_write(*execution.command)));
}

std::optional<uint64_t> Store::line_up(const protocol::Transaction& transaction, const RequestContext& requested) {
  if (!locks_.any(requested.slot)) return std::nullopt;
  std::string why;
  if (find_keys(transaction, requested.slot, why) != KeysAt::here) return std::nullopt;
  if (!key_hashes_.empty()) {
    add_watched_keys(transaction.marks, key_hashes_);
    const std::span<const uint64_t> met = locks_.met(requested.slot);
    if ((transaction.flags() & protocol::kNoMandatoryKeys) != 0)
      key_hashes_.insert(key_hashes_.end(), met.begin(), met.end());
  }
  return line_up(requested.slot, use_of((transaction.flags() & (protocol::kWrite | protocol::kMayWrite)) != 0));
}

std::optional<uint64_t> Store::line_up(Slot slot, Use use) {
  if (locks_.is_free(slot, key_hashes_, use)) return std::nullopt;
  return locks_.join(slot, key_hashes_, use);
}

std::vector<protocol::SlotRange> Store::without_locks(std::vector<protocol::SlotRange> slots) const {
  if (locks_.empty()) return slots;
  std::vector<protocol::SlotRange> free;
  for (const auto& [first, last] : slots) {
    uint32_t from = first;
    locks_.for_each_slot([&](Slot locked) {
      if (locked < from || locked > last) return;
      if (locked > from) free.push_back({static_cast<Slot>(from), static_cast<Slot>(locked - 1)});
      from = uint32_t{locked} + 1;
    });
    if (from <= last) free.push_back({static_cast<Slot>(from), last});
  }
  return free;
}

void Store::begin_step(Slot slot) {
  ASSERT(chains_.heads(slot, 0) && !is_busy(slot), "steps run at the head, one after the other");
  busy_slots_[slot] = true;
  ++steps_;
}

void Store::end_step(Slot slot, bool was_suspended) {
  busy_slots_[slot] = false;
  --steps_;
  if (was_suspended) locks_.note_change();
}

bool Store::admits_growth(const RequestContext& requested, std::span<const std::string_view> args) {
  if (!out_of_memory(protocol::kDenyOom, requested, bytes_of(args))) return true;
  count_out_of_memory(requested);
  return false;
}

bool Store::needs_pieces(std::span<const std::string> ops) const {
  constexpr size_t kPiecesInOneRecord = 4;  // pieces are sent twice, so few do not pay
  return ops.size() > 1 ||
         (!ops.empty() && (ops[0].size() > kPiecesInOneRecord * piece_bytes_ || engine::is_long(ops[0])));
}

// None: the whole slot.
std::vector<uint64_t> Store::keys_of(std::string_view ops) const {
  std::vector<uint64_t> keys;
  bool whole_slot = false;
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
    whole_slot = whole_slot || engine::changes_whole_slot(op.code);
    if (whole_slot) return keys.clear();
    engine::for_each_changed_key(op, [&](uint8_t, std::string_view key) { keys.push_back(database_->hash_of(key)); });
  });
  return keys;
}

void Store::apply_own(Slot slot, std::string_view ops) {
  const Status applied = database_->apply(slot, ops);
  ASSERT(applied.ok(), "ops fit the state that they were made for, since their keys were locked");
  refresh_notes(slot);
}

Sequence Store::change(Slot slot, Millis now, std::string_view ops) {
  apply_own(slot, ops);
  const std::vector<uint64_t> keys = keys_of(ops);
  LocalRecord record;
  record.slot = slot;
  record.time = chains_.execution_time(slot, now);
  record.key_hashes = keys;
  record.ops = ops;
  const Sequence sequence = append(record);
  send_messages(slot, sequence, ops);
  return sequence;
}

void Store::decide(const RequestContext& requested, const Decision& decision, std::string_view ops, std::string reply) {
  ops_.clear();
  std::string& all = ops_.bytes_of(requested.slot);
  if (!decision.slots.empty()) {
    add_note(all, decision_note_name(decision.id), encode(decision.slots));
    decided_.push_back(requested.slot);
  }
  apply_own(requested.slot, all.append(ops));
  key_hashes_ = keys_of(all);
  engine::for_each_op(ops, [this](const engine::Op& op, std::string_view) {
    if (engine::is_message(op.code)) ops_.note(engine::Ops::kMessage);
  });
  reply_ = std::move(reply);
  settle(requested, chains_.execution_time(requested.slot, requested.now));
}

void Store::answer(const RequestContext& requested, Sequence needs, std::string reply) {
  reply_ = std::move(reply);
  note_answer(requested, needs);
  reply_when(requested.slot, needs, requested.to);
}

void Store::send_when(Slot slot, Sequence needs, const Destination& to, std::string_view message) {
  if (needs <= chains_.committed(slot)) return sink_.release(slot, to, message);
  outbox_.hold(slot, needs, to, message);
  chains_.want_commit(slot, needs);
}

// An earlier head of the slot may have let keys expire. It did nothing later than its last record.
Millis Store::expired_by(Slot slot) {
  if (expiries_.empty()) expiries_.resize(kSlotCount);
  auto& [epoch, by] = expiries_[slot];
  if (std::exchange(epoch, chains_.epoch(slot)) != epoch) by = no_earlier(by, chains_.last_execution(slot));
  return by;
}

void Store::note_expiry(Slot slot, Millis now) {
  if (expiries_.empty()) expiries_.resize(kSlotCount);
  expiries_[slot].by = no_earlier(expiries_[slot].by, now);
}

void Store::refresh_notes(Slot slot) {
  if (std::exchange(note_changes_, database_->note_changes()) == database_->note_changes()) return;
  SlotNotes notes = read_notes(*database_, slot);
  locks_.set_recorded(slot, std::move(notes.locks));
  if (notes.decisions.empty()) {
    decisions_.erase(slot);
  } else {
    decisions_[slot] = std::move(notes.decisions);
  }
}

}  // namespace chainring::node
