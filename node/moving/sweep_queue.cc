#include "node/moving/sweep_queue.h"

#include <set>

#include "engine/keyspace/key_store.h"
#include "engine/table/hash_table_impl.h"

namespace chainring::node {
namespace {

constexpr size_t kSlotsOfSweepMax = 64;

const engine::Entry* find_by_hash(const engine::KeyStore& keys, const engine::KeyPlace& key) {
  const engine::Entry* found = nullptr;
  if (const engine::Keyspace* const keyspace = keys.keyspace(key.slot, key.db)) {
    keyspace->table.for_each_like(key.hash, [&](const engine::Entry* entry) {
      if (keys.hash_of(entry->key()) == key.hash) found = entry;
    });
  }
  return found;
}

}  // namespace

Sweep SweepQueue::take(Store& store) {
  Sweep sweep = Sweep::for_maxmemory(store.memory.max());
  std::set<Slot> slots;
  size_t loaded = 0;
  for (size_t taken = 0; size_ > 0 && taken < Sweep::kFullKeys && !sweep.is_full() && slots.size() < kSlotsOfSweepMax;
       ++taken, --loaded) {
    auto& [new_slot, keys] = *by_new_slot_.begin();
    if (loaded == 0) {
      loaded = std::min<size_t>(keys.size(), engine::kLookedAheadMax);
      store.database()->look_ahead(std::span(keys).last(loaded));
    }
    const engine::KeyPlace key = keys.back();
    const engine::Entry* const entry = find_by_hash(store.database()->store(), key);
    if (entry != nullptr && store.chains().heads(key.slot, 0)) {
      if (!sweep.add(key.slot, entry->key(), entry->plain_bytes())) break;
      slots.insert({key.slot, new_slot});
    }
    --size_;
    keys.pop_back();
    if (keys.empty()) by_new_slot_.erase(by_new_slot_.begin());
  }
  return sweep;
}

}  // namespace chainring::node
