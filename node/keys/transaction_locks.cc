#include "node/keys/transaction_locks.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace chainring::node {
namespace {

constexpr uint64_t kBehindAll = UINT64_MAX;

constexpr size_t kMetKeysMax = 16;
constexpr Micros kCopyingNotedEvery = 50 * kMicrosPerMilli;
constexpr size_t kSpareStatesMax = 1024;
constexpr size_t kLocksOfSpareStateMax = 4;

template <class Locks>
auto* find_lock(Locks&& locks, const protocol::TransactionId& id) {
  const auto at = std::find_if(locks.begin(), locks.end(), [&](const auto& lock) { return lock.id == id; });
  return at == locks.end() ? nullptr : &*at;
}

bool stops(DatabaseSet locked, DatabaseSet used) { return locked == kEveryDatabase || (locked & used) != 0; }

bool overlap(std::span<const uint64_t> ascending, std::span<const uint64_t> others) {
  return ascending.empty() || others.empty() || std::any_of(others.begin(), others.end(), [&](uint64_t key) {
           return std::binary_search(ascending.begin(), ascending.end(), key);
         });
}

}  // namespace

TransactionLocks::State* TransactionLocks::find(Slot slot) const {
  return any(slot) ? slots_.find(slot)->second.get() : nullptr;
}

TransactionLocks::State& TransactionLocks::find_or_add(Slot slot) {
  if (State* const state = find(slot)) return *state;
  if (spare_.empty()) spare_.push_back(std::make_unique<State>());
  State& state = *slots_.emplace(slot, std::move(spare_.back())).first->second;
  spare_.pop_back();
  known_.set(slot, true);
  return state;
}

bool TransactionLocks::is_locked(const State& state, std::span<const uint64_t> keys, Use use, DatabaseSet databases,
                                 const Claim* own) {
  const auto records = [&](const Recorded& lock) {
    return stops(lock.databases, databases) && overlap(lock.keys, keys);
  };
  const auto claims = [&](const Claim& claim) {
    if (&claim == own || (use == Use::read && !claim.hides) || !stops(claim.databases, databases)) return false;
    return keys.empty() || std::any_of(keys.begin(), keys.end(), [&](uint64_t key) { return claim.has(key); });
  };
  return std::any_of(state.recorded.begin(), state.recorded.end(), records) ||
         std::any_of(state.claims.begin(), state.claims.end(), claims);
}

// Reads pass those in line. Writes pass reads, but transactions do not: they would hide the keys again and again.
bool TransactionLocks::is_free(const State& state, std::span<const uint64_t> keys, Use use, DatabaseSet databases,
                               uint64_t ticket) {
  if (is_locked(state, keys, use, databases)) return false;
  if (use == Use::read) return true;
  return !state.writers.has_before(ticket, keys) && (use != Use::lock || !state.readers.has_before(ticket, keys));
}

// [wake-next]: a transaction passes nobody, so only the first writer of a key can gain from a change of that key.
void TransactionLocks::wake_next(const State& state, std::span<const uint64_t> keys) {
  const auto wake_one = [&](uint64_t ticket) {
    if (const auto& wake = state.waiters.at(ticket).wake) wake();
  };
  state.writers.for_each_first(keys, wake_one);
  state.readers.for_each_first(keys, wake_one);
}

bool TransactionLocks::is_free(Slot slot, std::span<const uint64_t> keys, Use use, DatabaseSet databases) const {
  const State* state = find(slot);
  return state == nullptr || is_free(*state, keys, use, databases, kBehindAll);
}

bool TransactionLocks::is_being_flushed(Slot slot, DatabaseSet databases) const {
  const State* const state = find(slot);
  const auto flushes = [&](const auto& lock) {
    return lock.databases != kEveryDatabase && stops(lock.databases, databases);
  };
  return state != nullptr &&
         (std::ranges::any_of(state->claims, flushes) || std::ranges::any_of(state->recorded, flushes));
}

void TransactionLocks::note_copying(Slot slot, Micros now) {
  State& state = *slots_.at(slot);
  if (now < state.copied_at + kCopyingNotedEvery) return;
  state.copied_at = now;
  ++changes_;
  for (const auto& [ticket, waiter] : state.waiters) {
    if (waiter.wake) waiter.wake();
  }
}

Micros TransactionLocks::copied_at(Slot slot) const { return any(slot) ? find(slot)->copied_at : 0; }

uint64_t TransactionLocks::join(Slot slot, std::span<const uint64_t> keys, Use use, std::function<void()> wake,
                                DatabaseSet databases) {
  State& state = find_or_add(slot);
  state.waiters[++last_ticket_] = {Hashes(keys.begin(), keys.end()), use, std::move(wake), databases};
  state.line_for(use, keys).add(last_ticket_, keys);
  return last_ticket_;
}

bool TransactionLocks::may_go(Slot slot, uint64_t ticket) const {
  ++looks_;
  const State* state = find(slot);
  if (state == nullptr) return true;
  const auto waiter = state->waiters.find(ticket);
  return waiter == state->waiters.end() ||
         is_free(*state, waiter->second.keys, waiter->second.use, waiter->second.databases, ticket);
}

bool TransactionLocks::is_locked(Slot slot, uint64_t ticket) const {
  const State& state = *slots_.at(slot);
  const Waiter& waiter = state.waiters.at(ticket);
  return is_locked(state, waiter.keys, waiter.use, waiter.databases);
}

void TransactionLocks::leave(Slot slot, uint64_t ticket) {
  if (!any(slot)) return;
  State& state = *find(slot);
  if (const auto left = state.waiters.extract(ticket)) {
    state.line_for(left.mapped().use, left.mapped().keys).remove(ticket, left.mapped().keys);
    wake_next(state, left.mapped().keys);
  }
  changed(slot, state);
}

size_t TransactionLocks::waiting() const {
  size_t count = 0;
  for (const auto& [slot, state] : slots_) count += state->waiters.size();
  return count;
}

bool TransactionLocks::admits_found(Slot slot, uint64_t key, DatabaseSet databases) {
  State* const state = find(slot);
  if (state == nullptr || !is_locked(*state, {&key, 1}, Use::write, databases)) return true;
  Hashes& met = state->met;
  if (met.size() == kMetKeysMax) met.erase(met.begin());
  met.push_back(key);
  return false;
}

std::span<const uint64_t> TransactionLocks::met(Slot slot) const {
  const State* state = find(slot);
  return state == nullptr ? std::span<const uint64_t>() : state->met;
}

bool TransactionLocks::may_claim(Slot slot, const TransactionId& id, std::span<const uint64_t> keys,
                                 DatabaseSet databases) const {
  const State* state = find(slot);
  const Claim* own = state == nullptr ? nullptr : find_lock(state->claims, id);
  if (own == nullptr) return is_free(slot, keys, Use::lock, databases);
  if (own->databases != kEveryDatabase) return true;
  if (is_being_flushed(slot, databases)) return false;
  const bool has_all =
      !keys.empty() && std::all_of(keys.begin(), keys.end(), [&](uint64_t key) { return own->has(key); });
  return has_all || !is_locked(*state, keys, Use::lock, databases, own);
}

bool TransactionLocks::claim(Slot slot, const TransactionId& id, std::span<const uint64_t> keys, Millis now,
                             DatabaseSet databases) {
  std::vector<Claim>& claims = find_or_add(slot).claims;
  Claim* own = find_lock(claims, id);
  if (own == nullptr) own = &claims.emplace_back(Claim{id});
  if (own->whole_slot) return false;
  if (keys.empty()) own->whole_slot = now;
  own->databases = databases;
  const size_t before = own->keys.size();
  for (const uint64_t key : keys) own->keys.try_emplace(key, now);
  return keys.empty() || own->keys.size() > before;
}

void TransactionLocks::hide_from(Slot slot, const TransactionId& id, Millis expiry) {
  Claim* const own = any(slot) ? find_lock(find(slot)->claims, id) : nullptr;
  ASSERT(own != nullptr, "the keys were claimed");
  own->first_expiry = std::min(own->first_expiry, expiry);
}

void TransactionLocks::hide_expired(Slot slot, Millis now) {
  if (!any(slot)) return;
  for (Claim& claim : find(slot)->claims) claim.hides = claim.hides || claim.first_expiry <= now;
}

Millis TransactionLocks::frozen_at(Slot slot, uint64_t key, const TransactionId* asker) const {
  const State* state = find(slot);
  if (state == nullptr) return INT64_MAX;
  for (const std::vector<Claim>* claims : {&state->claims, &state->voted}) {
    for (const Claim& claim : *claims) {
      const std::optional<Millis> since = claim.since(key);
      if (since) return asker != nullptr && claim.id == *asker ? INT64_MAX : *since;
    }
  }
  const auto was_claimed_elsewhere = [&](const Recorded& lock) {
    return overlap(lock.keys, {&key, 1}) && find_lock(state->voted, lock.id) == nullptr;
  };
  return std::ranges::any_of(state->recorded, was_claimed_elsewhere) ? 0 : INT64_MAX;
}

void TransactionLocks::hide(Slot slot, const TransactionId& id) {
  Claim* const own = any(slot) ? find_lock(find(slot)->claims, id) : nullptr;
  ASSERT(own != nullptr, "a step changes only what it has locked");
  own->hides = true;
}

TransactionLocks::Hashes TransactionLocks::claimed(Slot slot, const TransactionId& id) const {
  const State* state = find(slot);
  const Claim* own = state == nullptr ? nullptr : find_lock(state->claims, id);
  Hashes hashes;
  if (own == nullptr || own->whole_slot) return hashes;
  hashes.reserve(own->keys.size());
  for (const auto& [key, since] : own->keys) hashes.push_back(key);
  return hashes;
}

void TransactionLocks::release(Slot slot, const TransactionId& id) {
  if (!any(slot)) return;
  State& state = *find(slot);
  Claim* const own = find_lock(state.claims, id);
  if (own != nullptr && !state.waiters.empty()) wake_next(state, claimed(slot, id));
  if (own != nullptr && is_recorded(slot, id)) state.voted.push_back(std::move(*own));
  std::erase_if(state.claims, [&](const Claim& lock) { return lock.id == id; });
  changed(slot, state);
}

void TransactionLocks::set_recorded(Slot slot, std::vector<Recorded> locks) {
  if (locks.empty() && !any(slot)) return;
  State& state = find_or_add(slot);
  for (const Recorded& before : state.recorded) wake_next(state, before.keys);
  state.recorded = std::move(locks);
  std::erase_if(state.voted, [&](const Claim& claim) { return find_lock(state.recorded, claim.id) == nullptr; });
  changed(slot, state);
}

std::span<const TransactionLocks::Recorded> TransactionLocks::recorded(Slot slot) const {
  const State* state = find(slot);
  return state == nullptr ? std::span<const Recorded>() : state->recorded;
}

bool TransactionLocks::is_recorded(Slot slot, const TransactionId& id) const {
  return find_lock(recorded(slot), id) != nullptr;
}

bool TransactionLocks::is_held(Slot slot, const TransactionId& id) const {
  return is_recorded(slot, id) || (any(slot) && find_lock(find(slot)->claims, id) != nullptr);
}

std::vector<protocol::TransactionId> TransactionLocks::holders(Slot slot) const {
  std::vector<TransactionId> ids;
  if (const State* const state = find(slot)) {
    for (const Claim& claim : state->claims) ids.push_back(claim.id);
    for (const Recorded& lock : state->recorded) ids.push_back(lock.id);
  }
  return ids;
}

bool TransactionLocks::hides(Slot slot, std::span<const uint64_t> keys, DatabaseSet databases) const {
  const std::span<const Recorded> locks = recorded(slot);
  return std::any_of(locks.begin(), locks.end(), [&](const Recorded& lock) {
    return stops(lock.databases, databases) && overlap(lock.keys, keys);
  });
}

void TransactionLocks::forget(Slot slot) {
  if (!any(slot)) return;
  for (const auto& [ticket, waiter] : find(slot)->waiters) {
    if (waiter.wake) waiter.wake();
  }
  slots_.erase(slot);
  known_.set(slot, false);
  ++changes_;
}

void TransactionLocks::changed(Slot slot, State& state) {
  ++changes_;
  if (!state.claims.empty() || !state.recorded.empty() || !state.waiters.empty()) return;
  const auto at = slots_.find(slot);
  state.met.clear();
  state.copied_at = 0;
  const bool is_small = std::max(state.claims.capacity(), state.voted.capacity()) <= kLocksOfSpareStateMax;
  if (is_small && spare_.size() < kSpareStatesMax) spare_.push_back(std::move(at->second));
  slots_.erase(at);
  known_.set(slot, false);
}

}  // namespace chainring::node
