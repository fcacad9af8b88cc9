// The part of Store that works on whole slots: commands such as KEYS, expiry, counts and copies.
#include <algorithm>
#include <array>

#include "node/store/held_keys.h"
#include "node/store/store.h"

namespace chainring::node {

std::vector<protocol::SlotRange> Store::slice(std::vector<protocol::SlotRange> slots, protocol::CommandId command,
                                              uint8_t db) const {
  if (command != protocol::CommandId::keys) return slots;
  return database_->first_slots(slots, db, kKeysPerSlice);
}

std::function<Millis(std::string_view)> Store::time_of_keys(Millis now, const protocol::TransactionId* walker) const {
  return [this, now, walker](std::string_view key) {
    if (locks_.empty()) return now;
    return std::min(now, locks_.frozen_at(rules_.placement.slot_of(key), database_->hash_of(key), walker));
  };
}

void Store::execute_over(std::vector<protocol::SlotRange> slots, const Execution& execution) {
  statistics.note_other_work();
  Stopwatch stopwatch;
  stopwatch.start();
  for (const protocol::SlotRange& range : slots) provisional->hide(range);
  reply_.clear();
  ops_.clear();
  protocol::ReplyWriter writer(reply_, execution.resp);
  protocol::SlotRange looked_at{0, kSlotCount - 1};
  const auto time_of_key = time_of_keys(execution.now, nullptr);
  engine::ExecContext context;
  context.now = execution.now;
  context.expiry_stops_at = expiry_stop.at();
  context.time_of_key = &time_of_key;
  context.random = &random_;
  context.db = execution.db;
  context.slots = slots;
  context.scan_ends = execution.scan_ends;
  context.page = execution.page;
  context.looked_at = &looked_at;
  database_->execute(*execution.command, execution.args, context, writer, ops_);
  for (const engine::Ops::OfSlot& of : ops_.slots()) committer.append(of.slot, execution.now, of.bytes, {});
  report_run(execution, protocol::kWholeRequest, execution.args, stopwatch.elapsed());
  committer.reply_over(std::move(slots), looked_at, execution.to, reply_);
}

size_t Store::expire(std::span<const protocol::SlotRange> headed, Millis now, size_t keys_max) {
  const Millis due = expiry_stop.limit(now);
  if (!database_ || database_->earliest_deadline() > due) return 0;
  ops_.clear();
  const size_t removed = database_->expire(headed, due, keys_max, ops_, keys_held_by(locks_));
  committer.append_removals(ops_, now, kExpiredEvent);
  return removed;
}

// A transaction that has locked keys may have removed an expired one, and may still roll that back.
bool Store::is_purged(Slot slot, Millis now) const {
  return now >= expiry_stop.at() && !locks_.any(slot) && database_->earliest_deadline(slot, {}) > expiry_stop.at();
}

void Store::expire_watched(Slot slot, std::span<const uint64_t> key_hashes, Millis now) {
  const Millis due = expiry_stop.limit(now);
  if (key_hashes.empty() || database_->earliest_deadline() > due) return;
  ops_.clear();
  database_->expire_keys(slot, key_hashes, due, ops_, keys_held_by(locks_));
  committer.append_removals(ops_, now, kExpiredEvent);
}

std::vector<protocol::SlotFigures> Store::slot_figures(Shown shown) const {
  std::vector<protocol::SlotFigures> all;
  for (uint32_t number = 0; number < kSlotCount && database_; ++number) {
    const auto slot = static_cast<Slot>(number);
    const bool heads = chains_.heads(slot, 0);
    if (!heads && (shown == Shown::headed || !chains_.view(slot).active)) continue;
    const SlotStatistics::Use& use = statistics.of(slot);
    const std::array here = {protocol::SlotRange{slot, slot}};
    all.push_back({slot, heads ? count_keys(here) : 0, use.cpu_ns / 1000, use.bytes_in, use.bytes_out});
  }
  return all;
}

uint64_t Store::count_keys(std::span<const protocol::SlotRange> slots) const {
  uint64_t keys = 0;
  for (uint8_t db = 0; db < engine::kDatabaseCount && database_; ++db) keys += database_->counts(slots, db).keys;
  return keys;
}

void Store::dropped(Slot slot, bool outlived) {
  ASSERT(!busy.contains(slot), "what is suspended ends before a table is applied");
  const uint64_t keys = database_->counts().keys;
  database_->clear_slot(slot);
  keys_by_others_ += database_->counts().keys - keys;
  left(slot, outlived);
}

void Store::left(Slot slot, bool outlived) {
  locks_.forget(slot);
  blocking.waiters().forget_slot(slot);
  prepared.forget(slot);
  if (chains_.has_kept(slot)) prepared.read_notes_of(slot);
  committer.outbox().dropped(slot, outlived);
}

uint32_t Store::copy_out(Slot slot, engine::CopyCursor& cursor, size_t bytes_max, std::string& ops) {
  provisional->hide({slot, slot});
  return database_->copy_out(slot, cursor, bytes_max, ops);
}

void Store::copy_ops(Slot slot, engine::CopyCursor& cursor, std::string_view record_ops, std::string& out) {
  database_->copy_ops(slot, cursor, record_ops, out);
}

}  // namespace chainring::node
