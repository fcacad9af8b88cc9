// The locks in a snapshot: a head with their number, then one record for each lock, in any order.

#include <algorithm>
#include <array>

#include "base/check.h"
#include "coordinator/locks/lock_space.h"
#include "engine/keyspace/entry.h"
#include "protocol/slot.h"

namespace chainring::coordinator {
namespace {

constexpr size_t kPieceBytesMax = size_t{512} << 10;

// Loads what the engine has of some locks from this one on, so that the waits for memory overlap. Returns the first
// lock after them.
Lock* look_ahead(const engine::Database& database, LockTable& locks, Lock* lock) {
  std::array<engine::KeyPlace, engine::kLookedAheadMax> places;
  size_t count = 0;
  for (; lock != nullptr && count < places.size(); lock = locks.after(*lock)) {
    places[count++] = {database.hash_of(lock->name), protocol::slot_of(lock->name), lock->db};
  }
  database.look_ahead({places.data(), count});
  return lock;
}

}  // namespace

void LockSpace::write_head(ByteWriter& out) const {
  out(hash_seed_, generation_, time_, token_, place_, changes_);
  for (const uint64_t removal : removals_) out.varint(removal);
  out.varint(count());
}

void LockSpace::write_lock(ByteWriter& out, const Lock& lock) const {
  engine::TextScratch scratch;
  const std::optional<engine::KeyView> held = value(lock.db, lock.name, scratch);
  ASSERT(held, "the engine has every lock");
  out(lock.db, lock.name, held->text, lock.token, lock.place, lock.granted_at, held->deadline, lock.changed, held->type,
      lock.client, lock.address, lock.shared);
  if (held->type == engine::ValueType::string) return;
  std::string contents;  // as ops
  const engine::Database& holder = is_pinned(lock.db, lock.name) ? *pinned_values_ : *database_;
  holder.copy_key(protocol::slot_of(lock.name), lock.name, lock.db, contents);
  out(lock.value_bytes, contents);
}

void LockSpace::write(ByteWriter& out) const {
  write_head(out);
  for (Lock* lock = locks_->first_from(0); lock != nullptr; lock = locks_->after(*lock)) write_lock(out, *lock);
}

void LockSpace::begin_snapshot(ByteWriter& out) {
  write_head(out);
  ++snapshots_;
  snapshot_ = SnapshotInProgress{0, place_};
}

void LockSpace::before_change(uint8_t db, std::string_view key) {
  Lock* const lock = snapshot_ ? locks_->find(db, key) : nullptr;
  if (lock == nullptr || std::exchange(lock->snapshot, snapshots_) == snapshots_) return;
  ByteWriter out(snapshot_->early);
  write_lock(out, *lock);
}

bool LockSpace::continue_snapshot(std::string& out, size_t locks_max) {
  out += std::exchange(snapshot_->early, {});
  const size_t enough = out.size() + kPieceBytesMax;
  ByteWriter writer(out);
  Lock* lock = locks_->first_from(snapshot_->next_place);
  for (const Lock* loaded = lock; lock != nullptr && lock->place <= snapshot_->last_place;
       lock = locks_->after(*lock)) {
    if (locks_max-- == 0 || out.size() >= enough) {
      snapshot_->next_place = lock->place;
      return false;
    }
    if (lock == loaded) loaded = look_ahead(*database_, *locks_, lock);
    if (std::exchange(lock->snapshot, snapshots_) != snapshots_) write_lock(writer, *lock);
  }
  snapshot_.reset();
  return true;
}

uint64_t LockSpace::snapshot_bytes() const {
  constexpr uint64_t kNumbers = 8;       // besides the removals
  constexpr uint64_t kClientBytes = 10;  // of each lock, without the address
  return (kNumbers + kRemovalPlaces) * sizeof(uint64_t) + bytes_ + part_bytes_ + count() * kClientBytes +
         std::min(count(), kAddressedLocksMax) * kAddressBytesMax;
}

void LockSpace::read(ByteReader& in, LockSnapshotForm form) {
  uint64_t hash_seed = 0, generation = 0;
  in(hash_seed, generation);
  *this = LockSpace(hash_seed, generation);
  in(time_, token_, place_, changes_);
  now_ = time_;
  database_->note_time(now_);
  for (uint64_t& removal : removals_) removal = in.varint();
  std::string ops;
  for (uint64_t left = in.varint(); left > 0; --left) {
    if (!read_lock(in, form, ops)) return in.fail();
  }
}

// `ops` is scratch memory.
bool LockSpace::read_lock(ByteReader& in, LockSnapshotForm form, std::string& ops) {
  uint8_t db = 0;
  std::string_view name, owner;  // the owner is empty when the lock has elements
  uint64_t token = 0, place = 0, changed = 0;
  Millis granted_at = 0, deadline = 0;
  auto type = engine::ValueType::string;
  in(db, name, owner, token, place, granted_at, deadline, changed);
  if (form.types) in(type);
  if (in.failed() || db >= engine::kDatabaseCount || find(db, name) != nullptr) return false;
  Lock* const lock = locks_->add(db, name, place);
  if (lock == nullptr) return false;
  lock->token = token;
  lock->granted_at = granted_at;
  lock->changed = changed;
  lock->value_bytes = owner.size();
  lock->owner_hash = owner_hash(type, owner);
  if (form.clients) in(lock->client, lock->address, lock->shared);
  // Earlier releases wrote a pinned lock that had outlived its deadline like one with elements.
  const bool is_plain = type == engine::ValueType::string && (form.clients || !form.parts || deadline > time_);
  std::string_view contents;
  if (is_plain) {
    ops.clear();
    engine::append_op_header(ops, engine::OpCode::put, db, name, sizeof deadline + sizeof type + owner.size());
    ByteWriter{ops}(deadline, type);
    contents = ops.append(owner);
  } else {
    in(lock->value_bytes, contents);
  }
  bytes_ += counted_bytes(*lock);
  if (in.failed() || !database_->apply(protocol::slot_of(name), contents).ok()) return false;
  if (is_plain) return true;
  engine::TextScratch scratch;
  const std::optional<engine::KeyView> held = value(db, name, scratch);
  return held && held->type == type;
}

}  // namespace chainring::coordinator
