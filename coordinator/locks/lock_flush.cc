// LOCK FLUSH: drops all locks by one entry, in the same time for any number of them. Their memory is freed later, so
// that no coordinator stands still over it [short-turns].

#include <algorithm>

#include "coordinator/locks/state_locks.h"

namespace chainring::coordinator {

LockReply LockSpace::flush(protocol::RespVersion resp) {
  LockReply reply;
  protocol::ReplyWriter(reply.resp, resp).integer(static_cast<int64_t>(count()));
  if (count() == 0) return reply;
  Dropped& dropped = dropped_.emplace_back();
  dropped.locks.swap(locks_);
  dropped.by_place.swap(by_place_);
  dropped.database = std::exchange(database_, std::make_unique<engine::Database>(engine::DatabaseOptions{hash_seed_}));
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) dropped.database->clear_slot(static_cast<Slot>(slot));
  counts_.fill(0);
  bytes_ = 0;
  // For transactions that watch a lock: each of them may have been dropped just now.
  std::fill(removals_.begin(), removals_.end(), ++changes_);
  return reply;
}

bool LockSpace::free_some(size_t locks_max) {
  if (dropped_.empty()) return false;
  Dropped& oldest = dropped_.front();
  const auto free_first = [&](auto& locks) {
    auto end = locks.begin();
    for (size_t i = 0; i < locks_max && end != locks.end(); ++i) ++end;
    locks.erase(locks.begin(), end);
    return !locks.empty();
  };
  const bool more_places = free_first(oldest.by_place);
  const bool more_locks = free_first(oldest.locks);
  const bool more = oldest.database->free_some(locks_max) || more_places || more_locks;
  if (!more) dropped_.erase(dropped_.begin());
  return !dropped_.empty();
}

}  // namespace chainring::coordinator
