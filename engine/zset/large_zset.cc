#include "engine/zset/large_zset.h"

#include <algorithm>
#include <array>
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
  ZsetItem* const made = ZsetItem::make(member, score);
  link(hash, made);
  tree_.insert(made);
  return std::numeric_limits<double>::quiet_NaN();
}

double LargeZset::remove(std::string_view member, bool more_follow) {
  const uint64_t hash = hash_key(member, seed_);
  ZsetItem* item = table_.find(hash, member);
  if (item == nullptr) return std::numeric_limits<double>::quiet_NaN();
  const double old = item->score();
  const bool is_first = !more_follow && tree_.at(0).entry().item == item;
  const bool is_last = !more_follow && tree_.at(tree_.size() - 1).entry().item == item;
  tree_.erase(item);
  unlink(hash, item);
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
}

void LargeZset::unlink(uint64_t hash, ZsetItem* item) {
  item_bytes_ -= item->memory_bytes();
  table_.extract(hash, item);
}

template <class Change>
void LargeZset::change_table(std::span<ZsetItem* const> items, const Change& change) {
  std::array<uint64_t, 32> hashes{};
  while (!items.empty()) {
    const size_t count = std::min(items.size(), hashes.size());
    for (size_t i = 0; i < count; ++i) load_ahead(items[i]);
    for (size_t i = 0; i < count; ++i) hashes[i] = hash_key(items[i]->key(), seed_);
    if (table_.size() > 0) {
      for (size_t i = 0; i < count; ++i) table_.load_bucket(hashes[i]);
      for (size_t i = 0; i < count; ++i) table_.load_overflow(hashes[i]);
    }
    for (size_t i = 0; i < count; ++i) change(hashes[i], items[i]);
    items = items.subspan(count);
  }
}

struct LargeZset::Taken final : RemovedElements {
  ~Taken() override {
    for (ZsetItem* item : items) ZsetItem::destroy(item);
  }
  void put_back(const ValueContext&, Value& value) override {
    ASSERT(value.encoding == Encoding::skiplist, "a sorted set is packed again only when its growth is rolled back");
    auto& set = *static_cast<LargeZset*>(value.data);
    set.change_table(items, [&set](uint64_t hash, ZsetItem* item) { set.link(hash, item); });
    set.tree_.insert_run(items);
    items.clear();
  }

  std::vector<ZsetItem*> items;
};

std::unique_ptr<RemovedElements> LargeZset::take_range(uint64_t rank, uint64_t count) {
  auto taken = std::make_unique<Taken>();
  taken->items.reserve(count);
  tree_.take(rank, count, taken->items);
  const uint64_t bytes_before = item_bytes_;
  change_table(taken->items, [this](uint64_t hash, ZsetItem* item) { unlink(hash, item); });
  taken->count = count;
  taken->bytes = bytes_before - item_bytes_ + count * sizeof(ZsetItem*);
  return taken;
}

size_t LargeZset::free_some(size_t items_max) {
  constexpr size_t kItemsPerNode = 8;  // that take as long to free
  if (tree_.free_some(items_max / kItemsPerNode + 1)) return items_max;
  std::vector<ZsetItem*> items;
  table_.take_some(items_max, items);
  for (ZsetItem* item : items) {
    item_bytes_ -= item->memory_bytes();
    ZsetItem::destroy(item);
  }
  return items.size();
}

}  // namespace chainring::engine
