// The head's part in transactions over several slots: requests that wait for locked keys, dry runs, and records that
// change notes (node/transaction/participant.h decides, this carries out).

#include <algorithm>
#include <utility>

#include "engine/keyspace/entry.h"
#include "node/serve/store.h"

namespace chainring::node {
namespace {

using Use = KeyLocks::Use;

Use use_of(bool writes) { return writes ? Use::write : Use::read; }

}  // namespace

// Scripts tell which keys they use, and ScriptKeys stops at those that are locked.
std::optional<uint64_t> Store::line_up(const Execution& execution) {
  if (!locks_.any(execution.slot)) return std::nullopt;
  key_hashes_.clear();
  if (find_keys(*execution.command, execution.args, execution.slot) != KeysAt::here) return std::nullopt;
  if (touches_unknown_keys(*execution.command)) key_hashes_.clear();
  if (key_hashes_.empty() && execution.command->group == "scripting") return std::nullopt;
  return line_up(execution.slot, use_of(protocol::may_write(*execution.command)));
}

std::optional<uint64_t> Store::line_up(const protocol::Transaction& transaction, const RequestContext& requested) {
  if (!locks_.any(requested.slot)) return std::nullopt;
  std::string why;
  if (find_keys(transaction, requested.slot, why) != KeysAt::here) return std::nullopt;
  if (!key_hashes_.empty()) static_cast<void>(unchanged(requested.slot, transaction.marks, key_hashes_));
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

std::optional<std::vector<uint64_t>> Store::keys_in(Slot slot, std::span<const std::string_view> keys,
                                                    std::span<const std::string_view> marks) const {
  std::vector<uint64_t> hashes;
  for (const std::string_view key : keys) {
    if (placement_.would_move(key) || placement_.slot_of(key) != slot) return std::nullopt;
    hashes.push_back(database_->hash_of(key));
  }
  static_cast<void>(unchanged(slot, {marks.begin(), marks.end()}, hashes));
  return hashes;
}

bool Store::fetch(Slot slot, std::string_view key, uint64_t bytes_max, std::string& out) const {
  for (uint8_t db = 0; db < engine::kDatabaseCount; ++db) {
    engine::TextScratch scratch;
    const auto found = database_->view(slot, key, db, scratch);
    if (!found) continue;
    // Memory comes in sizes, so a value may be a quarter shorter.
    if (found->bytes / 5 * 4 > bytes_max) return false;
    database_->copy_key(slot, key, db, out);
    if (out.size() > bytes_max) return false;
  }
  return true;
}

void Store::fetch_unread(Slot slot, std::string_view key, std::string& out) const {
  for (uint8_t db = 0; db < engine::kDatabaseCount; ++db) {
    engine::TextScratch scratch;
    const auto found = database_->view(slot, key, db, scratch);
    if (!found) continue;
    std::string value;
    ByteWriter writer(value);
    writer(found->deadline, engine::ValueType::string);
    writer.raw("-");
    engine::append_op(out, {engine::OpCode::put, db, key, value});
  }
}

bool Store::would_move(std::string_view ops) const {
  bool moves = false;
  if (!placement_.changing()) return moves;
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
    moves = moves || (!engine::is_message(op.code) && placement_.would_move(op.key));
  });
  return moves;
}

Store::PartCheck Store::check_part(const protocol::Transaction& part, const RequestContext& requested,
                                   std::string_view ops, bool needs_memory) {
  PartCheck check;
  if (unsettled(part)) return check;
  const KeysAt keys = find_keys(part, requested.slot, check.refusal);
  if (keys != KeysAt::here || would_move(ops)) return check;
  check.fits = true;
  const uint32_t flags = part.flags() | (needs_memory && !ops.empty() ? uint32_t{protocol::kDenyOom} : 0);
  if (out_of_memory(flags, requested, bytes_of(part) + ops.size())) {
    count_out_of_memory(requested);
    check.refusal = protocol::errors::kOutOfMemory;
  }
  if (!part.marks.empty()) static_cast<void>(expire_slot(requested.slot, requested.now));
  std::vector<uint64_t> watched;
  check.unchanged = unchanged(requested.slot, part.marks, watched);
  check.keys = key_hashes_;
  if (!check.keys.empty() || part.commands.empty()) {
    check.keys.insert(check.keys.end(), watched.begin(), watched.end());
  }
  return check;
}

void Store::dry_run(const protocol::Transaction& part, const RequestContext& requested, uint64_t id) {
  ASSERT(chains_.heads(requested.slot, 0) && !is_busy(requested.slot), "a part runs at the head of its slot");
  engine::ExecContext context = context_for(requested);
  context.now = requested.now;  // the same in all slots
  std::unique_ptr<PacedRun> run = idle_run();
  run->dry_run = id;
  run->member_read = false;
  run->script = nullptr;
  run->finds_keys = false;
  run->rules_number = rules_number_;
  const size_t steps = steps_for_one();
  const PacedRun::State state = run->start(part, requested, context, PacedRun::Changes::undone, steps);
  after_steps(std::move(run), state, steps);
}

void Store::end_dry_run(PacedRun& run, PacedRun::State state) {
  run.undo();
  if (run.ops.noted(engine::Ops::kExpired)) note_expiry(run.requested.slot, run.context().now);
  DryRun result;
  result.done = state == PacedRun::State::done;
  if (state == PacedRun::State::too_long) result.error = kTooMuch;
  if (result.done) {
    result.reply.swap(run.reply);
    if (!run.ops.empty()) result.ops = run.ops.slots().front().bytes;
  }
  const uint64_t id = std::exchange(run.dry_run, 0);
  if (std::exchange(run.was_suspended, false)) sink_.resumed(run.requested.slot, run.requested.to);
  sink_.dry_run_ended(id, std::move(result));
}

std::vector<uint64_t> Store::keys_of(std::string_view ops) const {
  std::vector<uint64_t> keys;
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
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

void Store::decide(const RequestContext& requested, std::string_view ops, std::string_view reply) {
  apply_own(requested.slot, ops);
  key_hashes_ = keys_of(ops);
  ops_.clear();
  ops_.bytes_of(requested.slot) = ops;
  engine::for_each_op(ops, [this](const engine::Op& op, std::string_view) {
    if (engine::is_message(op.code)) ops_.note(engine::Ops::kMessage);
  });
  reply_ = reply;
  settle(requested, chains_.execution_time(requested.slot, requested.now));
}

void Store::answer(const RequestContext& requested, Sequence needs, std::string_view reply) {
  reply_ = reply;
  note_answer(requested, needs);
  reply_when(requested.slot, needs, requested.to);
}

void Store::send_when(Slot slot, Sequence needs, const Destination& to, std::string message) {
  if (needs <= chains_.committed(slot)) return sink_.release(slot, to, message);
  outbox_.hold(slot, needs, to, std::move(message));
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
