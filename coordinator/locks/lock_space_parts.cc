// Locks in transactions over several slots. What a pinned lock holds is kept aside, where no time passes.

#include <algorithm>

#include "base/check.h"
#include "base/text.h"
#include "coordinator/locks/lock_space.h"
#include "engine/hash/hash_value.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/key_store.h"
#include "engine/ops.h"
#include "protocol/slot.h"

namespace chainring::coordinator {
namespace {

constexpr uint64_t kTokenMin = (uint64_t{1} << kTokenGenerationShift) + 1;  // the first generation is 1

void move_value(engine::Database& from, engine::Database& to, const LockKey& key) {
  const auto& [db, name] = key;
  const Slot slot = protocol::slot_of(name);
  engine::TextScratch scratch;
  if (!from.view(slot, name, db, scratch)) return;
  std::string contents, removal;
  from.copy_key(slot, name, db, contents);
  engine::append_op(removal, {engine::OpCode::drop, db, name, {}});
  const bool moved = to.apply(slot, contents).ok() && from.apply(slot, removal).ok();
  ASSERT(moved, "a value can be made anew from its own ops");
}

}  // namespace

std::vector<LockKey> locks_of(const LockChanges& changes) {
  std::vector<LockKey> locks;
  for (const std::string& mark : changes.marks) {
    const std::vector<LockKey> marked = marked_locks(mark);
    locks.insert(locks.end(), marked.begin(), marked.end());
  }
  std::sort(locks.begin(), locks.end());
  locks.erase(std::unique(locks.begin(), locks.end()), locks.end());
  return locks;
}

bool LockSpace::still_fits(const LockChanges& changes, uint64_t lock_count_max) {
  const auto is_taken = [this](const LockKey& lock) { return pinned_.contains(lock); };
  return std::ranges::none_of(locks_of(changes), is_taken) &&
         std::ranges::all_of(changes.marks, [this](const std::string& mark) { return settle_and_check(mark); }) &&
         refuse_more(changes.added, changes.added_bytes, lock_count_max).empty();
}

Status LockSpace::carry_out(const LockChanges& changes) {
  Status fits = apply_ops(changes.ops, {});
  if (fits.ok()) apply_sizes(changes.sizes);
  return fits;
}

bool LockSpace::keep_part(const TransactionId& id, const LockChanges& changes, uint64_t lock_count_max) {
  if (parts_.contains(id) || !still_fits(changes, lock_count_max)) return false;
  pin(id, {changes, locks_of(changes)});
  return true;
}

void LockSpace::pin(const TransactionId& id, Part part) {
  part.number = ++last_part_;
  part.bytes = encode(part.changes).size();
  part_bytes_ += part.bytes;
  for (const LockKey& key : part.locks) {
    pinned_.insert(key);
    pinned_hashes_.insert(protocol::key_hash(key.second));
    move_value(*database_, *pinned_values_, key);
  }
  parts_.emplace(id, std::move(part));
}

Status LockSpace::end_part(const TransactionId& id, bool committed) {
  const auto at = parts_.find(id);
  if (at == parts_.end()) return {};
  const Part part = std::move(at->second);
  parts_.erase(at);
  part_bytes_ -= part.bytes;
  for (const LockKey& key : part.locks) {
    pinned_.erase(key);
    pinned_hashes_.erase(pinned_hashes_.find(protocol::key_hash(key.second)));
    move_value(*pinned_values_, *database_, key);
  }
  return committed ? carry_out(part.changes) : Status();
}

std::vector<protocol::TransactionId> LockSpace::parts() const {
  std::vector<TransactionId> ids;
  for (const auto& [id, part] : parts_) ids.push_back(id);
  return ids;
}

uint64_t LockSpace::oldest_part() const {
  uint64_t oldest = 0;
  for (const auto& [id, part] : parts_) oldest = oldest == 0 ? part.number : std::min(oldest, part.number);
  return oldest;
}

std::vector<LockKey> LockSpace::locks_of_part(const TransactionId& id) const {
  const auto at = parts_.find(id);
  return at == parts_.end() ? std::vector<LockKey>() : at->second.locks;
}

bool LockSpace::has_only_grants(uint8_t db, std::string_view name, size_t& seen) const {
  const engine::KeyStore& store = (is_pinned(db, name) ? pinned_values_ : database_)->store();
  engine::HashIterator fields(store.find(store.key(name, db))->value());
  bool is_grant = true;
  for (engine::HashValue::Field field; is_grant && fields.next(field); ++seen) {
    const uint64_t token = parse_uint(field.value).value_or(0);
    is_grant = field.deadline != engine::kNoDeadline && token >= kTokenMin && token <= last_token();
  }
  return is_grant;
}

uint64_t LockSpace::pinned_holders(const Lock& lock) const {
  const uint64_t fields =
      pinned_values_->elements_of(protocol::slot_of(lock.name), lock.name, lock.db, engine::ValueType::hash);
  size_t seen = 0;
  return fields != 0 && (lock.shared || has_only_grants(lock.db, lock.name, seen)) ? fields : 1;
}

void LockSpace::show_pinned(Millis now) {
  for (const auto& [db, name] : pinned_) {
    if (find(db, name) == nullptr) continue;
    const Slot slot = protocol::slot_of(name);
    std::string contents;
    pinned_values_->copy_key(slot, name, db, contents);
    if (deadline(db, name) <= now) engine::append_op(contents, {engine::OpCode::expire_at, db, name, encode(now + 1)});
    const Status shown = database_->apply(slot, contents);
    ASSERT(shown.ok(), "a value can be made anew from its own ops");
  }
}

void LockSpace::write_parts(ByteWriter& out) const {
  out.varint(parts_.size());
  for (const auto& [id, part] : parts_) out(id, part.changes);
}

void LockSpace::read_parts(ByteReader& in) {
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    TransactionId id;
    Part part;
    in(id, part.changes);
    part.locks = locks_of(part.changes);
    if (parts_.contains(id)) return in.fail();
    pin(id, std::move(part));
  }
}

}  // namespace chainring::coordinator
