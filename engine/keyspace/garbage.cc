#include "engine/keyspace/garbage.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/load_ahead.h"
#include "engine/keyspace/snapshots.h"

namespace chainring::engine {
namespace {

constexpr uint64_t kElementsFreedAtOnceMax = 256;  // of one value
constexpr size_t kElementsPerFreedPart = 4;

}  // namespace

Garbage::Garbage() = default;

Garbage::~Garbage() {
  for (const Item& item : items_) {
    if (item.entry != nullptr) Entry::destroy(item.entry);
  }
}

void Garbage::add(Entry* entry) {
  if (snapshots_ != nullptr && snapshots_->take_if_pinned(entry)) return;
  if (entry->elements() <= kElementsFreedAtOnceMax || entry->has_few_blocks()) return Entry::destroy(entry);
  items_.push_back({nullptr, entry, entry->memory_bytes()});
  queued_bytes_ += items_.back().bytes;
}

void Garbage::add(HashTable<Entry>& table, uint64_t hash_seed, uint64_t bytes) {
  items_.push_back({std::make_unique<HashTable<Entry>>(hash_seed), nullptr, bytes});
  table.move_to(*items_.back().table);
  queued_bytes_ += bytes;
}

void Garbage::add(std::function<bool()> free_part, uint64_t bytes) {
  items_.push_back({nullptr, nullptr, bytes, std::move(free_part)});
  queued_bytes_ += bytes;
}

bool Garbage::free_some(size_t elements_max) {
  for (size_t freed = 0; freed < elements_max && !items_.empty();) {
    Item& first = items_.front();
    const size_t left = elements_max - freed;
    if (first.free_part) {
      freed += kElementsPerFreedPart;
      if (first.free_part()) continue;
    } else {
      freed += first.entry != nullptr ? free_some_of_value(first, left) : free_some_of_table(first, left);
    }
    if (first.entry != nullptr || (first.table != nullptr && first.table->size() != 0)) continue;
    queued_bytes_ -= first.bytes;
    items_.pop_front();
  }
  return !items_.empty();
}

size_t Garbage::free_some_of_value(Item& item, size_t elements_max) {
  const size_t freed = Entry::free_some(item.entry, elements_max);
  if (item.entry != nullptr) {  // [freed-in-steps]
    const uint64_t left = item.entry->memory_bytes();
    queued_bytes_ -= std::exchange(item.bytes, left) - left;
  }
  return freed;
}

size_t Garbage::free_some_of_table(Item& item, size_t elements_max) {
  std::vector<Entry*> entries;
  item.table->take_some(elements_max, entries);
  for (const Entry* entry : entries) load_ahead(entry);
  size_t freed = 0;
  for (Entry* entry : entries) {
    freed += std::min(entry->elements(), kElementsFreedAtOnceMax);
    const uint64_t bytes = entry->memory_bytes();  // it is freed now, or counted on its own [freed-in-steps]
    item.bytes -= bytes;
    queued_bytes_ -= bytes;
    add(entry);
  }
  return freed;
}

}  // namespace chainring::engine
