#include "coordinator/locks/lock_space.h"

#include <algorithm>

#include "base/check.h"
#include "base/text.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/undo.h"
#include "protocol/slot.h"
#include "protocol/split_replies.h"

namespace chainring::coordinator {
namespace {

using protocol::CommandId;

void record_once(DeduplicationTable& answers, uint64_t index, const RequestTag& tag, LockReply reply,
                 WireVersion version) {
  if (answers.find(tag.sender, tag.number, protocol::Sent::once).verdict == DeduplicationTable::Verdict::fresh) {
    answers.record(tag.sender, tag.number, tag.answered_below, index, std::move(reply),
                   DeduplicationTable::overflow_of_locks(version));
  }
}

}  // namespace

LockSpace::LockSpace(uint64_t hash_seed, uint64_t generation)
    : hash_seed_(hash_seed),
      generation_(generation),
      token_(generation << kTokenGenerationShift),
      removals_(kRemovalPlaces),
      locks_(std::make_unique<LockTable>(hash_seed)),
      database_(std::make_unique<engine::Database>(engine::DatabaseOptions{hash_seed})),
      pinned_values_(std::make_unique<engine::Database>(engine::DatabaseOptions{hash_seed})) {}

// ---- questions

std::optional<engine::KeyView> LockSpace::value(uint8_t db, std::string_view key, engine::TextScratch& scratch) const {
  const engine::Database& holder = is_pinned(db, key) ? *pinned_values_ : *database_;
  return holder.view(protocol::slot_of(key), key, db, scratch);
}

bool LockSpace::is_held_by(uint8_t db, std::string_view key, std::string_view owner) const {
  engine::TextScratch scratch;
  const std::optional<engine::KeyView> held = value(db, key, scratch);
  return held && held->type == engine::ValueType::string && held->text == owner;
}

Millis LockSpace::deadline(uint8_t db, std::string_view key) const {
  engine::TextScratch scratch;
  const std::optional<engine::KeyView> held = value(db, key, scratch);
  return held ? held->deadline : INT64_MAX;
}

Millis LockSpace::first_deadline(uint8_t db, std::string_view key) const {
  return database_->deadline_of(protocol::slot_of(key), key, db);
}

uint64_t LockSpace::count_without_ttl() const {
  return count() - database_->counts().expires - pinned_values_->counts().expires;
}

std::string LockSpace::refuse_more(uint64_t locks, uint64_t bytes, uint64_t lock_count_max) const {
  if (locks > 0 && count() + locks > lock_count_max) {
    return concat("OOM command not allowed: lock-count-max (", lock_count_max, ") locks exist");
  }
  if (bytes > 0 && bytes_ + bytes > kLockBytesMax) {
    return concat("OOM command not allowed: the locks hold ", kLockBytesMax, " bytes in all");
  }
  return {};
}

// ---- entries

Result<AppliedBatch> LockSpace::apply(uint64_t index, const LockBatch& batch, uint64_t lock_count_max,
                                      DeduplicationTable& answers, WireVersion version) {
  now_ = time_ = std::max(time_, batch.time);
  answers.advance(time_);
  for (const LockBatch::Unlogged& of : batch.unlogged) {
    for (const auto& [number, reply] : of.answers) {
      if (of.sender == 0 || number == 0) continue;
      record_once(answers, index, {of.sender, number, of.answered_below}, {reply}, version);
    }
    answers.note_forgotten(of.sender, of.forgotten_below);
  }
  AppliedBatch applied;
  applied.requests.reserve(batch.requests.size());
  for (const LockBatch::Request& request : batch.requests) {
    AppliedBatch::Request& result = applied.requests.emplace_back();
    if (Status fits = apply(request, result); !fits.ok()) return fits;
    if (!request.tag.numbered()) continue;
    record_once(answers, index, request.tag, result.reply == LockReply() ? LockReply{request.reply} : result.reply,
                version);
  }
  for (const auto& [id, changes] : batch.parts) applied.parts_kept.push_back(keep_part(id, changes, lock_count_max));
  for (const auto& [id, committed] : batch.outcomes) {
    if (Status fits = end_part(id, committed); !fits.ok()) return fits;
  }
  expire(time_);
  applied.expired = std::exchange(expired_, {});
  return applied;
}

Status LockSpace::apply(const LockBatch::Request& request, AppliedBatch::Request& applied) {
  const LockEffect& effect = request.effect;
  const Grantee grantee{request.client, request.address};
  if (earliest_deadline() <= now_) {
    // SET replaces an expired value without removing it first. That is a new grant, even to the same owner.
    for (const LockChanges::OfSlot& of_slot : effect.ops) {
      for_each_named_lock(of_slot.ops, [this](uint8_t db, std::string_view key) {
        if (Lock* const lock = locks_->find(db, key); lock != nullptr && deadline(db, key) <= now_) ++lock->owner_hash;
      });
    }
  }
  if (Status fits = apply_ops(effect.ops, grantee); !fits.ok()) return fits;
  if (effect.grant) {
    if (effect.grant->db >= engine::kDatabaseCount || effect.grant->names.empty() || effect.grant->deadline <= now_) {
      return {ErrorCode::corrupt, "a grant is malformed"};
    }
    apply_grant(*effect.grant, grantee, applied);
  }
  apply_sizes(effect.sizes);
  if (effect.flushes) {
    applied.reply.resp = concat(':', count(), "\r\n");
    flush();
  }
  return {};
}

Status LockSpace::apply_ops(const std::vector<LockChanges::OfSlot>& ops, const Grantee& grantee) {
  database_->note_time(now_);
  for (const LockChanges::OfSlot& of_slot : ops) {
    if (snapshot_) for_each_named_lock(of_slot.ops, [this](uint8_t db, auto key) { before_change(db, key); });
    if (Status applied = database_->apply(of_slot.slot, of_slot.ops); !applied.ok()) return applied;
  }
  for (const LockChanges::OfSlot& of_slot : ops) follow_ops(of_slot.ops, grantee);
  return {};
}

void LockSpace::apply_sizes(const std::vector<LockChanges::Size>& sizes) {
  for (const LockChanges::Size& size : sizes) {
    Lock* const lock = size.db < engine::kDatabaseCount ? locks_->find(size.db, size.key) : nullptr;
    if (lock == nullptr) continue;
    before_change(size.db, size.key);
    bytes_ += size.bytes - std::exchange(lock->value_bytes, size.bytes);
  }
}

// ---- grants

std::string LockSpace::execute(CommandId id, uint8_t db, std::span<const std::string_view> args, Millis now) {
  engine::ExecContext context;
  context.now = now;
  context.db = db;
  std::string reply;
  protocol::ReplyWriter writer(reply, protocol::RespVersion::resp2);
  engine::Ops ops;
  database_->execute(protocol::command(id), args, context, writer, ops);
  return reply;
}

uint64_t LockSpace::shared_token(uint8_t db, std::string_view key, std::string_view owner, Millis now) {
  const std::string_view get[] = {"HGET", key, owner};
  const std::string reply = execute(CommandId::hget, db, get, now);
  std::string_view rest = reply;
  const std::optional<std::string_view> text = protocol::take_bulk(rest);
  return text ? parse_uint(*text).value_or(0) : 0;
}

// A shared lock lasts as long as its last owner. So it has a TTL itself, like any other lock.
void LockSpace::write_grant(const LockGrant& grant, uint64_t token, Millis now) {
  for (const std::string& name : grant.names) {
    engine::TextScratch scratch;
    const std::optional<engine::KeyView> held = value(grant.db, name, scratch);
    if (grant.is_new ? !grant.shared : !held || held->type == engine::ValueType::string) {
      std::string op;
      engine::append_op(op, {engine::OpCode::put, grant.db, name,
                             encode(grant.deadline).append(encode(engine::ValueType::string)).append(grant.owner)});
      const Status written = database_->apply(protocol::slot_of(name), op);
      ASSERT(written.ok(), "a string replaces any value");
      continue;
    }
    const Millis until =
        held && held->deadline != INT64_MAX ? std::max(held->deadline, grant.deadline) : grant.deadline;
    const std::string token_text = concat(token), deadline_text = concat(grant.deadline), until_text = concat(until);
    const std::string_view add[] = {"HSET", name, grant.owner, token_text};
    const std::string_view expire_owner[] = {"HPEXPIREAT", name, deadline_text, "FIELDS", "1", grant.owner};
    const std::string_view expire_lock[] = {"PEXPIREAT", name, until_text};
    if (grant.is_new) execute(CommandId::hset, grant.db, add, now);
    execute(CommandId::hpexpireat, grant.db, expire_owner, now);
    execute(CommandId::pexpireat, grant.db, expire_lock, now);
  }
}

// [token-counter]: one token for all names [all-names].
void LockSpace::apply_grant(const LockGrant& grant, Grantee grantee, AppliedBatch::Request& applied) {
  if (grant.is_new) grantee.token = ++token_;
  for (const std::string& name : grant.names) before_change(grant.db, name);
  write_grant(grant, grantee.token, now_);
  for (const std::string& name : grant.names) {
    const Lock* const before = find(grant.db, name);
    Lock* const lock = follow(grant.db, name, before == nullptr ? 0 : before->value_bytes, grantee);
    ASSERT(lock != nullptr, "what is granted exists");
    engine::TextScratch scratch;
    lock->shared = value(grant.db, name, scratch)->type == engine::ValueType::hash;  // [shared-travels]
    if (!grant.is_new) continue;
    lock->token = grantee.token;
    note_client(*lock, grantee);
  }
  const Lock& first = *find(grant.db, grant.names.front());
  const uint64_t token = first.shared ? shared_token(grant.db, first.name, grant.owner, now_) : first.token;
  applied = {{{}, token, grant.deadline}, first.changed};
}

// ---- locks follow the database

// The same on every coordinator, since the seed is.
uint64_t LockSpace::owner_hash(engine::ValueType type, std::string_view owner) const {
  return database_->hash_of(owner) + static_cast<uint64_t>(type);
}

void LockSpace::follow_ops(std::string_view ops, const Grantee& grantee) {
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
    if (op.code == engine::OpCode::protect) return;  // of a value that has come from a node
    Lock* const lock = locks_->find(op.db, op.key);
    if (op.code == engine::OpCode::drop) {
      if (lock != nullptr) erase(*lock);
      return;
    }
    // Of new elements the leader says the size afterwards (LockChanges::Size).
    const uint64_t element_bytes = lock == nullptr ? 0 : lock->value_bytes;
    Lock* const changed = follow(op.db, op.key, element_bytes, grantee);
    if (changed != nullptr && op.code == engine::OpCode::put) changed->shared = false;
    if (op.code != engine::OpCode::rename && op.code != engine::OpCode::copy) return;
    Lock* const target = follow(static_cast<uint8_t>(op.payload[0]), op.payload.substr(1), element_bytes, grantee);
    if (target != nullptr) target->shared = false;
  });
}

// Returns nullptr when the lock is free now.
Lock* LockSpace::follow(uint8_t db, std::string_view key, uint64_t element_bytes, const Grantee& grantee) {
  engine::TextScratch scratch;
  const std::optional<engine::KeyView> held = value(db, key, scratch);
  Lock* lock = locks_->find(db, key);
  if (!held) {
    if (lock != nullptr) erase(*lock);
    return nullptr;
  }
  const bool has_owner = held->type == engine::ValueType::string;
  const bool is_new = lock == nullptr;
  if (is_new) {
    lock = locks_->add(db, key, ++place_);
    lock->snapshot = snapshots_;
    bytes_ += counted_bytes(*lock);
  } else if (has_owner) {
    database_->note_use(protocol::slot_of(key), key, db);  // EXPIRE alone is no use for the engine
  }
  const uint64_t value_bytes = has_owner ? held->text.size() : element_bytes;
  bytes_ += value_bytes - std::exchange(lock->value_bytes, value_bytes);
  lock->changed = ++changes_;
  const uint64_t hash = owner_hash(held->type, held->text);
  if (std::exchange(lock->owner_hash, hash) != hash || is_new) {
    lock->token = grantee.token != 0 ? grantee.token : ++token_;
    lock->granted_at = now_;
    note_client(*lock, grantee);
    lock->shared = false;
  }
  return lock;
}

void LockSpace::note_client(Lock& lock, const Grantee& grantee) const {
  lock.client = grantee.client;
  lock.address = count() <= kAddressedLocksMax ? grantee.address : std::string_view();
}

void LockSpace::erase(Lock& lock) {
  removals_[removal_place(lock.db, lock.name)] = ++changes_;
  bytes_ -= counted_bytes(lock);
  locks_->erase(lock);
}

// ---- expiry

Millis LockSpace::expire(Millis time) {
  size_t removed = 0;
  for (Millis due = earliest_deadline(); due <= time; due = earliest_deadline()) {
    if (removed >= kExpiredPerEntryMax) return due - 1;
    engine::Ops ops;
    expire_all(due, ops, removed);
    // The engine returns them in an order that is not replicated.
    std::set<LockKey> expired;
    for (const engine::Ops::OfSlot& of_slot : ops.slots()) {
      for_each_named_lock(of_slot.bytes, [&](uint8_t db, std::string_view key) { expired.emplace(db, key); });
    }
    for (const auto& [db, key] : expired) {
      // Perhaps some elements of a lock have expired, and others are left.
      if (const Lock* lock = find(db, key)) follow(db, key, lock->value_bytes, {});
    }
    expired_.merge(expired);
  }
  return time;
}

// Removes all of one deadline from the database. Only their removal tells which locks these are. So for a snapshot in
// progress they come back for a moment.
void LockSpace::expire_all(Millis due, engine::Ops& ops, size_t& removed) {
  engine::Undo undo;
  if (snapshot_) database_->record(&undo);
  while (earliest_deadline() <= due) {
    const size_t gone = database_->expire(protocol::kAllSlots, due, SIZE_MAX, ops);
    ASSERT(gone > 0, "the engine's earliest deadline is exact; where the removal stops depends on it");
    removed += gone;
  }
  if (!snapshot_) return;
  database_->record(nullptr);
  database_->roll_back(undo);
  for (const auto& [slot, bytes] : ops.slots()) {
    for_each_named_lock(bytes, [this](uint8_t db, std::string_view key) { before_change(db, key); });
    const Status again = database_->apply(slot, bytes);
    ASSERT(again.ok(), "ops fit the locks that they were made of");
  }
}

void LockSpace::remove_if_expired(uint8_t db, std::string_view key) {
  if (find(db, key) == nullptr || deadline(db, key) > now_) return;
  expired_.emplace(db, key);
  std::string drop;
  engine::append_op(drop, {engine::OpCode::drop, db, key, {}});
  static_cast<void>(apply_ops({{protocol::slot_of(key), drop}}, {}));  // a pinned lock stays
}

// ---- LOCK FLUSH takes the same time for any number of locks. Their memory is freed later [short-turns].

void LockSpace::flush() {
  if (count() == 0) return;
  snapshot_.reset();
  Dropped& dropped = dropped_.emplace_back();
  dropped.locks = std::exchange(locks_, std::make_unique<LockTable>(hash_seed_));
  dropped.database = std::exchange(database_, std::make_unique<engine::Database>(engine::DatabaseOptions{hash_seed_}));
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) dropped.database->clear_slot(static_cast<Slot>(slot));
  bytes_ = 0;
  // For transactions that watch a lock: each of them may have been dropped just now.
  std::fill(removals_.begin(), removals_.end(), ++changes_);
}

void LockSpace::free_some(size_t locks_max) {
  database_->free_some(locks_max);
  pinned_values_->free_some(locks_max);
  if (dropped_.empty()) return;
  const bool more_locks = dropped_.front().locks->free_some(locks_max);
  if (!dropped_.front().database->free_some(locks_max) && !more_locks) dropped_.erase(dropped_.begin());
}

}  // namespace chainring::coordinator
