// Marks: what WATCH remembers of locks, and whether they have changed since.

#include <algorithm>

#include "coordinator/locks/lock_space.h"
#include "protocol/slot.h"

namespace chainring::coordinator {
namespace {

// The answer to WATCH. It stays valid under another leader, because it refers to the replicated state only.
struct WatchedLock {
  uint8_t db = 0;
  std::string key;
  bool present = false;
  void fields(auto& a) { a(db, key, present); }
};
struct WatchMark {
  uint64_t as_of = 0;  // the number of the last change of any lock
  std::vector<WatchedLock> locks;
  void fields(auto& a) { a(as_of, locks); }
};

std::optional<WatchMark> decode_mark(std::string_view bytes) {
  std::optional<WatchMark> mark = decode<WatchMark>(bytes);
  const auto is_malformed = [](const WatchedLock& lock) { return lock.db >= engine::kDatabaseCount; };
  return mark && std::ranges::none_of(mark->locks, is_malformed) ? std::move(mark) : std::nullopt;
}

}  // namespace

size_t removal_place(uint8_t db, std::string_view key) { return (protocol::key_hash(key) + db) % kRemovalPlaces; }

std::string LockSpace::mark_of(const std::vector<LockKey>& keys) const {
  WatchMark mark;
  mark.as_of = changes_;
  for (const auto& [db, key] : keys) mark.locks.push_back({db, key, find(db, key) != nullptr});
  return encode(mark);
}

std::vector<LockKey> marked_locks(std::string_view bytes) {
  std::vector<LockKey> locks;
  if (auto mark = decode_mark(bytes)) {
    for (WatchedLock& watched : mark->locks) locks.emplace_back(watched.db, std::move(watched.key));
  }
  return locks;
}

bool LockSpace::settle_and_check(std::string_view bytes) {
  const auto mark = decode_mark(bytes);
  if (!mark) return false;
  for (const WatchedLock& watched : mark->locks) {
    remove_if_expired(watched.db, watched.key);
    const Lock* lock = find(watched.db, watched.key);
    if (lock != nullptr && lock->changed > mark->as_of) return false;
    if (lock != nullptr) continue;
    if (watched.present || removals_[removal_place(watched.db, watched.key)] > mark->as_of) return false;
  }
  return true;
}

bool LockSpace::is_unchanged(std::string_view bytes, Millis now) const {
  const auto mark = decode_mark(bytes);
  return mark && std::all_of(mark->locks.begin(), mark->locks.end(), [&](const WatchedLock& watched) {
           const Lock* lock = find(watched.db, watched.key);
           if (lock != nullptr) return lock->changed <= mark->as_of && deadline(watched.db, watched.key) > now;
           return !watched.present && removals_[removal_place(watched.db, watched.key)] <= mark->as_of;
         });
}

}  // namespace chainring::coordinator
