#include "engine/keyspace/victims.h"

#include <algorithm>
#include <utility>

#include "engine/table/hash_table_impl.h"

namespace chainring::engine {
namespace {

// Draws of a slot for one sample. In a cluster whose keys are all in a few slots most draws are in vain: then the next
// slot that has keys is taken.
constexpr int kSlotDrawsMax = 16;
constexpr int kSlotsCountedAtOnce = 4;

uint32_t count_slots(std::span<const protocol::SlotRange> slots) {
  uint32_t count = 0;
  for (const auto& [first, last] : slots) count += last - first + 1u;
  return count;
}

Slot slot_at(std::span<const protocol::SlotRange> slots, uint32_t index) {
  for (const auto& [first, last] : slots) {
    const uint32_t size = last - first + 1u;
    if (index < size) return static_cast<Slot>(first + index);
    index -= size;
  }
  return slots.front().first;  // behind the last comes the first
}

bool is_in(std::span<const protocol::SlotRange> slots, Slot slot) {
  return std::any_of(slots.begin(), slots.end(),
                     [&](const protocol::SlotRange& range) { return range.first <= slot && slot <= range.last; });
}

}  // namespace

size_t Victims::draw(const Keyspace& keys, Wanted wanted, Random& random, std::span<const Entry*> out) const {
  if (wanted == Wanted::all || !spares_keys_without_deadline(store_.uses().policy())) {
    return keys.table.size() == 0 ? 0 : keys.table.random_neighbours(random, out);
  }
  if (keys.expiring == 0) return 0;
  if (store_.uses().policy() == EvictionPolicy::volatile_ttl && keys.deadlines.first()->has_deadline()) {
    out[0] = keys.deadlines.first();
    return 1;
  }
  // Among the entries of the heap are some whose elements alone expire.
  const size_t begin = random.below(keys.deadlines.size());
  for (size_t i = 0; i < keys.deadlines.size(); ++i) {
    out[0] = keys.deadlines.at((begin + i) % keys.deadlines.size());
    if (out[0]->has_deadline()) return 1;
  }
  return 0;
}

int64_t Victims::rank(const Entry& entry, Random& random) const {
  switch (store_.uses().policy()) {
    case EvictionPolicy::allkeys_random:
    case EvictionPolicy::volatile_random:
      return static_cast<int64_t>(random.next() >> 1);
    case EvictionPolicy::volatile_ttl:
      return entry.deadline();
    default:
      return store_.uses().rank(entry);
  }
}

Victims::Drawn Victims::draw_in(Slot slot, Wanted wanted, size_t keys_max, Random& random) {
  Drawn drawn;
  const std::span<const Entry*> room(drawn.entries.data(), std::min(keys_max, Drawn::kMax));
  // Most keys are in database 0; the others have their turn when they are drawn.
  const auto first = static_cast<uint8_t>(random.percent(50) ? 0 : random.below(kDatabaseCount));
  for (uint8_t i = 0; i < kDatabaseCount; ++i) {
    const auto db = static_cast<uint8_t>((first + i) % kDatabaseCount);
    const Keyspace* keys = store_.keyspace(slot, db);
    drawn.count = keys == nullptr ? 0 : draw(*keys, wanted, random, room);
    if (drawn.count == 0) continue;
    const uint64_t size = keys->table.size();
    largest_ = std::max(largest_ - largest_ / 1024, size);
    drawn.slot = slot;
    drawn.db = db;
    for (size_t k = 0; k < drawn.count; ++k) load_ahead(drawn.entries[k]);  // so that the waits for memory overlap
    break;
  }
  return drawn;
}

Victims::Drawn Victims::draw(std::span<const protocol::SlotRange> slots, Wanted wanted, size_t keys_max,
                             Random& random) {
  const uint32_t count = count_slots(slots);
  if (count == 0) return {};
  for (int draws = 0; draws < kSlotDrawsMax; ++draws) {
    const Slot slot = slot_at(slots, static_cast<uint32_t>(random.below(count)));
    const Keyspace* keys = store_.keyspace(slot, 0);
    const uint64_t size = keys == nullptr ? 0 : keys->table.size();
    // Each key shall be drawn as often as any other one, whatever the number of its neighbours.
    if (size != 0 && random.below(largest_) >= size) continue;
    if (const Drawn drawn = draw_in(slot, wanted, keys_max, random); drawn.count != 0) return drawn;
  }
  Slot at = slot_at(slots, static_cast<uint32_t>(random.below(count)));
  for (uint32_t passed = 0;;) {
    const std::optional<Slot> next = store_.next_used(at);
    if (!next) return {};
    passed += (*next + kSlotCount - at) % kSlotCount + 1;
    if (passed > kSlotCount) return {};  // all have been looked at
    if (is_in(slots, *next)) {
      if (const Drawn drawn = draw_in(*next, wanted, keys_max, random); drawn.count != 0) return drawn;
    }
    at = static_cast<Slot>((*next + 1) % kSlotCount);
  }
}

const Entry* Victims::find(const EvictionPool::Candidate& candidate) const {
  const Keyspace* keys = store_.keyspace(candidate.slot, candidate.db);
  const Entry* found = nullptr;
  if (keys == nullptr) return found;
  keys->table.for_each_like(candidate.hash, [&](const Entry* entry) {
    if (store_.hash_of(entry->key()) == candidate.hash) found = entry;
  });
  if (found != nullptr && spares_keys_without_deadline(store_.uses().policy()) && !found->has_deadline())
    return nullptr;
  return found;
}

void Victims::count_keys(std::span<const protocol::SlotRange> slots) {
  const uint32_t count = count_slots(slots);
  for (int i = 0; i < kSlotsCountedAtOnce; ++i) {
    if (next_slot_ >= count) {
      keys_ = std::exchange(counted_, 0);
      next_slot_ = 0;
      return;
    }
    const Keyspace* keys = store_.keyspace(slot_at(slots, next_slot_++), 0);
    if (keys != nullptr) counted_ += keys->table.size();
  }
}

const Entry* Victims::next(std::span<const protocol::SlotRange> slots, Random& random, Slot& slot, uint8_t& db) {
  count_keys(slots);
  for (size_t sampled = 0; sampled < samples_;) {
    const Drawn drawn = draw(slots, Wanted::that_may_go, samples_ - sampled, random);
    if (drawn.count == 0) break;
    sampled += drawn.count;
    any_worth_ = drawn.entries[0]->worth();
    for (const Entry* entry : std::span(drawn.entries).first(drawn.count)) {
      const int64_t ranked = rank(*entry, random);
      if (pool_.takes(ranked)) pool_.add({store_.hash_of(entry->key()), drawn.slot, drawn.db, ranked});
    }
  }
  while (const auto candidate = pool_.take()) {
    const Entry* entry = is_in(slots, candidate->slot) ? find(*candidate) : nullptr;
    if (entry == nullptr) continue;
    // It may have been used since it was drawn.
    if (rank(*entry, random) > candidate->rank && !pool_.empty() &&
        store_.uses().policy() != EvictionPolicy::allkeys_random &&
        store_.uses().policy() != EvictionPolicy::volatile_random) {
      continue;
    }
    slot = candidate->slot;
    db = candidate->db;
    return entry;
  }
  return nullptr;
}

}  // namespace chainring::engine
