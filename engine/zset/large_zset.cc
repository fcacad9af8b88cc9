#include "engine/zset/large_zset.h"

#include <limits>

#include "engine/table/hash_table_impl.h"
#include "engine/value.h"

namespace chainring::engine {

template class HashTable<ZsetItem>;

uint64_t LargeZset::memory_bytes() const {
  return allocated_bytes(sizeof(LargeZset)) + table_.memory_bytes() + tree_.memory_bytes() + item_bytes_;
}

double LargeZset::set(std::string_view member, double score) {
  const uint64_t hash = hash_key(member, seed_);
  if (ZsetItem* item = table_.find(hash, member)) {
    const double old = item->score();
    if (old != score) tree_.rescore(item, score);
    return old;
  }
  link(hash, ZsetItem::make(member, score));
  return std::numeric_limits<double>::quiet_NaN();
}

double LargeZset::remove(std::string_view member) {
  ZsetItem* item = table_.find(hash_key(member, seed_), member);
  if (item == nullptr) return std::numeric_limits<double>::quiet_NaN();
  const double old = item->score();
  const bool is_first = tree_.at(0).entry().item == item;
  const bool is_last = tree_.at(tree_.size() - 1).entry().item == item;
  tree_.erase(item);
  unlink(item);
  ZsetItem::destroy(item);
  if (is_first || is_last) load_end(is_first);
  return old;
}

// Queues take their members from one end, and each member lies anywhere in memory. So what the next three removals need
// is loaded step by step before they come.
void LargeZset::load_end(bool first) {
  constexpr uint64_t kAhead = 3;
  if (size() < kAhead) return;
  ScoreTree::Place place = tree_.at(first ? 0 : size() - 1);
  const auto step = [&] { first ? place.next() : place.previous(); };
  table_.load_bucket(hash_key(place.entry().item->key(), seed_));
  step();
  table_.load_segment(hash_key(place.entry().item->key(), seed_));
  step();
  load_ahead(place.entry().item);
}

void LargeZset::link(uint64_t hash, ZsetItem* item) {
  item_bytes_ += item->memory_bytes();
  table_.insert(hash, item);
  tree_.insert(item);
}

void LargeZset::unlink(ZsetItem* item) {
  item_bytes_ -= item->memory_bytes();
  table_.extract(hash_key(item->key(), seed_), item);
}

struct LargeZset::Taken final : RemovedElements {
  ~Taken() override {
    for (ZsetItem* item : items) ZsetItem::destroy(item);
  }
  void put_back(const ValueContext&, Value& value) override {
    ASSERT(value.encoding == Encoding::skiplist, "a sorted set is packed again only when its growth is rolled back");
    auto& set = *static_cast<LargeZset*>(value.data);
    for (ZsetItem* item : items) set.link(hash_key(item->key(), set.seed_), item);
    items.clear();
  }

  std::vector<ZsetItem*> items;
};

std::unique_ptr<RemovedElements> LargeZset::take_range(uint64_t rank, uint64_t count) {
  auto taken = std::make_unique<Taken>();
  taken->items.reserve(count);
  tree_.take(rank, count, taken->items);
  const uint64_t bytes_before = item_bytes_;
  for (ZsetItem* item : taken->items) unlink(item);
  taken->count = count;
  taken->bytes = bytes_before - item_bytes_ + count * sizeof(ZsetItem*);
  return taken;
}

size_t LargeZset::free_some(size_t items_max) {
  if (tree_.free_some(items_max / ScoreTree::Leaf::kEntries + 1)) return items_max;
  std::vector<ZsetItem*> items;
  table_.take_some(items_max, items);
  for (ZsetItem* item : items) {
    item_bytes_ -= item->memory_bytes();
    ZsetItem::destroy(item);
  }
  return items.size();
}

}  // namespace chainring::engine
