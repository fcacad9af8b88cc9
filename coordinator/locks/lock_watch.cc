// WATCH and EXEC on the lock keyspace.

#include <algorithm>

#include "coordinator/locks/state_locks.h"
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

}  // namespace

size_t removal_place(uint8_t db, std::string_view key) { return (protocol::key_hash(key) + db) % kRemovalPlaces; }

std::string LockSpace::mark_of(const std::vector<Key>& keys) const {
  WatchMark mark;
  mark.as_of = changes_;
  for (const auto& [db, key] : keys) mark.locks.push_back({db, key, find(db, key) != nullptr});
  return encode(mark);
}

std::vector<LockKey> marked_locks(std::string_view bytes) {
  std::vector<LockKey> locks;
  if (auto mark = decode<WatchMark>(bytes)) {
    for (WatchedLock& watched : mark->locks) locks.emplace_back(watched.db, std::move(watched.key));
  }
  return locks;
}

std::vector<std::string> watched_keys(std::string_view bytes) {
  std::vector<std::string> keys;
  for (LockKey& lock : marked_locks(bytes)) keys.push_back(std::move(lock.second));
  return keys;
}

// Watched locks that have expired are removed first, which counts as a change.
bool LockSpace::unchanged(std::string_view bytes) {
  const auto mark = decode<WatchMark>(bytes);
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
  const auto mark = decode<WatchMark>(bytes);
  return mark && std::all_of(mark->locks.begin(), mark->locks.end(), [&](const WatchedLock& watched) {
           const Lock* lock = find(watched.db, watched.key);
           if (lock != nullptr) return lock->changed <= mark->as_of && deadline(watched.db, watched.key) > now;
           return !watched.present && removals_[removal_place(watched.db, watched.key)] <= mark->as_of;
         });
}

LockReply LockSpace::run(const protocol::Transaction& transaction, protocol::RespVersion resp,
                         uint64_t lock_count_max) {
  LockReply reply;
  protocol::ReplyWriter writer(reply.resp, resp);
  for (const std::string& mark : transaction.marks) {
    if (unchanged(mark)) continue;
    writer.null_array();
    return reply;
  }
  writer.array(transaction.commands.size());
  size_t room = kLockTransactionReplyBytesMax;  // for the replies; one short error for each command comes on top
  bool full = false;
  for (const protocol::QueuedCommand& queued : transaction.commands) {
    const LockCommand command{queued.spec, queued.args, queued.db, resp};
    const bool in_vain = full && !command.writes();
    const std::string answer = in_vain ? std::string() : run(command, lock_count_max, room).render(resp, now_);
    if (in_vain || answer.size() > room) {
      full = true;
      writer.error(protocol::errors::kRepliesTooLong);
    } else {
      writer.raw(answer);
      room -= answer.size();
    }
  }
  return reply;
}

}  // namespace chainring::coordinator
