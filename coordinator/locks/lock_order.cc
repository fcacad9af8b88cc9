#include "coordinator/locks/lock_order.h"

#include <algorithm>

#include "base/check.h"

namespace chainring::coordinator {
namespace {

// The place where reads of all keys wait for the writes of their origin. A key that happens to have this hash only
// waits longer than necessary.
constexpr uint64_t kAllKeys = 0;

bool has_before(const std::set<uint64_t>& ids, uint64_t id) { return !ids.empty() && *ids.begin() < id; }

}  // namespace

template <class Meet>
void LockOrder::for_each_place(const Claim& claim, Meet&& meet) {
  for (const uint64_t key : claim.keys) meet(Place(claim.link, claim.client, key), true);
  // Writes of different keys are in this queue too, but do not wait for each other here.
  if (claim.all_keys || claim.writes) meet(Place(claim.link, claim.client, kAllKeys), false);
}

bool LockOrder::is_of_origin(const Claim& one, const Claim& other) {
  return one.link == other.link && one.client == other.client;
}

// Whether a request that runs alone stands between this one and an earlier one of its origin.
bool LockOrder::is_kept_apart(uint64_t id, const Claim& claim) const {
  if (claim.alone) {
    return std::any_of(claims_.begin(), claims_.lower_bound(id),
                       [&](const auto& earlier) { return is_of_origin(earlier.second, claim); });
  }
  return std::any_of(alone_.begin(), alone_.lower_bound(id),
                     [&](uint64_t earlier) { return is_of_origin(claims_.at(earlier), claim); });
}

bool LockOrder::is_blocked(uint64_t id, const Claim& claim) const {
  bool blocked = is_kept_apart(id, claim);
  for_each_place(claim, [&](const Place& place, bool writes_exclude) {
    const auto queue = queues_.find(place);
    if (blocked || queue == queues_.end()) return;
    const auto& [reads, writes] = queue->second;
    blocked =
        has_before(claim.writes ? reads : writes, id) || (claim.writes && writes_exclude && has_before(writes, id));
  });
  return blocked;
}

void LockOrder::add(uint64_t id, Claim claim) {
  ASSERT(claims_.empty() || claims_.rbegin()->first < id, "requests come in their order");
  for_each_place(claim, [&](const Place& place, bool) {
    Queue& queue = queues_[place];
    (claim.writes ? queue.writes : queue.reads).insert(id);
  });
  if (claim.alone) alone_.insert(id);
  claims_.emplace(id, std::move(claim));
}

void LockOrder::remove(uint64_t id, std::set<uint64_t>& freed) {
  const auto node = claims_.extract(id);
  ASSERT(!node.empty(), "it was added");
  const Claim& claim = node.mapped();
  alone_.erase(id);
  const auto look_at = [&](uint64_t later) {
    if (!is_blocked(later, claims_.at(later))) freed.insert(later);
  };
  // It leaves all its queues before the waiting requests are checked, because the check looks at all queues.
  for_each_place(claim, [&](const Place& place, bool) {
    const auto queue = queues_.find(place);
    if (queue == queues_.end()) return;  // the key was named twice
    (claim.writes ? queue->second.writes : queue->second.reads).erase(id);
    if (queue->second.reads.empty() && queue->second.writes.empty()) queues_.erase(queue);
  });
  for_each_place(claim, [&](const Place& place, bool writes_exclude) {
    const auto queue = queues_.find(place);
    if (queue == queues_.end()) return;
    const auto& own = claim.writes ? queue->second.writes : queue->second.reads;
    const auto& other = claim.writes ? queue->second.reads : queue->second.writes;
    const uint64_t next_own = own.empty() ? UINT64_MAX : *own.begin();
    for (auto later = other.upper_bound(id); later != other.end() && *later < next_own; ++later) {
      look_at(*later);
      if (!claim.writes && writes_exclude) break;  // the first write blocks the next one
    }
    if (claim.writes && writes_exclude && next_own != UINT64_MAX && next_own > id) look_at(next_own);
  });
  for (auto later = alone_.upper_bound(id); later != alone_.end(); ++later) {
    if (is_of_origin(claims_.at(*later), claim)) look_at(*later);
  }
  if (!claim.alone) return;
  for (auto later = claims_.upper_bound(id); later != claims_.end(); ++later) {
    if (is_of_origin(later->second, claim)) look_at(later->first);
  }
}

void LockOrder::clear() {
  claims_.clear();
  alone_.clear();
  queues_.clear();
}

}  // namespace chainring::coordinator
