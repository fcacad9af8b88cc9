// The functions of HashTable. A file that includes this instantiates them: template class HashTable<Item>;
#pragma once

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>
#include <utility>

#include "base/check.h"
#include "engine/table/hash_table.h"

namespace chainring::engine {
namespace hash_table_detail {

inline constexpr uint32_t kBucketsMax = 64;  // of a segment: 4 KiB
// Average keys in two buckets at which a segment grows. At 11 of 14 about one bucket in five overflows.
inline constexpr uint32_t kFullKeysPerTwoBuckets = 11;
inline constexpr uint32_t kFullKeysExtra = 2;  // so that the single bucket of a small table can fill up
// Average keys in a bucket below which a segment shrinks to as little as half. That leaves it well below full, so that
// it does not grow and shrink in turns.
inline constexpr uint32_t kSparseKeysPerBucket = 2;
inline constexpr int kRandomTriesMax = 16;
inline constexpr uint32_t kNeighbours = 4;  // buckets that a random item is chosen from
inline constexpr size_t kClearedAtOnce = 1024;

inline constexpr uint64_t kEveryByte = 0x0101010101010101ULL;
inline constexpr uint64_t kHighBits = 0x8080808080808080ULL;
static_assert(std::endian::native == std::endian::little, "byte i of a word is its i-th lowest");

constexpr uint8_t tag_of(uint64_t hash) { return static_cast<uint8_t>(hash); }

// HashedPointer keeps 16 bits of the hash, from the last multiple of 8 up to the segment's depth on. They include the 9
// bits of the cell, so that a segment can be resized without reading its items.
constexpr int first_kept_bit(int depth) { return depth & ~7; }
constexpr uint16_t kept_bits(uint64_t hash, int depth) {
  return static_cast<uint16_t>(hash << first_kept_bit(depth) >> 48);
}
constexpr uint32_t kept_cell(uint16_t kept, int depth) { return static_cast<uint16_t>(kept << (depth & 7)) >> 7U; }

// 1, 2, 3, 4, 6, 8, 12 ... buckets. The allocator has a size class for each of these.
constexpr uint32_t more_buckets(uint32_t count) { return count + std::max(std::bit_floor(count) / 2, 1U); }

}  // namespace hash_table_detail

// Items 0 .. count-1 are in use. A continued bucket has 6 items, and a pointer to the next bucket in the place of
// the seventh. Only the last bucket of such a list may have free places.
template <class Item>
struct alignas(64) HashTable<Item>::Bucket {
  static constexpr int kItems = 7;

  uint8_t tags[kItems] = {};
  uint8_t count : 7 = 0;
  uint8_t continued : 1 = 0;
  union Place {
    HashedPointer<Item> item;
    Bucket* next;
  } places[kItems] = {};

  [[nodiscard]] Bucket* next() { return continued ? places[kItems - 1].next : nullptr; }

  // The high bit of byte i is set for every place in use whose tag matches; rarely for others, so keys are compared.
  [[nodiscard]] uint64_t candidates(uint8_t tag) const {
    uint64_t word;
    std::memcpy(&word, this, sizeof word);
    const uint64_t difference = word ^ (hash_table_detail::kEveryByte * tag);
    const uint64_t zeros = (difference - hash_table_detail::kEveryByte) & ~difference & hash_table_detail::kHighBits;
    return zeros & ((uint64_t{1} << (8 * count)) - 1);
  }
  void add(uint8_t tag, HashedPointer<Item> item) {
    tags[count] = tag;
    places[count].item = item;
    ++count;
  }
};

template <class Item>
typename HashTable<Item>::Bucket* HashTable<Item>::Segment::bucket(uint64_t hash) const {
  return buckets + index(hash);
}

template <class Item>
uint64_t HashTable<Item>::Segment::start(uint64_t hash, uint32_t index) const {
  const uint64_t first_cell = ((index << kCellBits) + count - 1) / count;
  return ((hash >> 1 >> (63 - depth) << kCellBits) + first_cell) << (kPositionBits - depth - kCellBits);
}

// The segments of a large table grow at different times, by up to an eighth below and above the average: else nearly
// all of the table would move to new buckets while a few thousand keys come.
template <class Item>
bool HashTable<Item>::Segment::full(uint64_t hash) const {
  uint32_t full_at = count * hash_table_detail::kFullKeysPerTwoBuckets / 2;
  if (depth > 0) {
    const uint64_t mixed = (hash >> (64 - depth)) * 0x9e3779b97f4a7c15;
    full_at = full_at * (28 + static_cast<uint32_t>(mixed >> 61)) / 32;
  }
  return keys >= full_at + hash_table_detail::kFullKeysExtra;
}

template <class Item>
bool HashTable<Item>::Segment::sparse() const {
  return keys < count * hash_table_detail::kSparseKeysPerBucket;
}

template <class Item>
typename HashTable<Item>::Segment HashTable<Item>::make_segment(int depth, uint32_t count) {
  const size_t buckets = count;
  Segment made;
  made.buckets = static_cast<Bucket*>(::operator new(buckets * sizeof(Bucket), std::align_val_t{alignof(Bucket)}));
  made.depth = static_cast<uint8_t>(depth);
  made.count = static_cast<uint8_t>(count);
  for (size_t i = 0; i < buckets; ++i) new (made.buckets + i) Bucket;
  bucket_bytes_ += buckets * sizeof(Bucket);
  return made;
}

template <class Item>
void HashTable<Item>::free_buckets(const Segment& segment) {
  bucket_bytes_ -= segment.count * sizeof(Bucket);
  ::operator delete(static_cast<void*>(segment.buckets), std::align_val_t{alignof(Bucket)});
}

template <class Item>
void HashTable<Item>::free_all_buckets(const Segment& segment) {
  for (uint32_t i = 0; i < segment.count; ++i) {
    for (Bucket* overflow = segment.buckets[i].next(); overflow != nullptr;) {
      Bucket* next = overflow->next();
      delete overflow;
      bucket_bytes_ -= sizeof(Bucket);
      overflow = next;
    }
  }
  free_buckets(segment);
}

template <class Item>
typename HashTable<Item>::Segment* HashTable<Item>::keep(const Segment& segment) {
  bucket_bytes_ += sizeof(Segment);
  return new Segment(segment);
}

template <class Item>
void HashTable<Item>::drop(Segment* segment) {
  bucket_bytes_ -= sizeof(Segment);
  delete segment;
}

template <class Item>
uint64_t HashTable<Item>::memory_bytes() const {
  return bucket_bytes_ + directory_size() * sizeof(Segment*);
}

template <class Item>
HashedPointer<Item>* HashTable<Item>::place(uint64_t hash, std::string_view key) const {
  if (size_ == 0) return nullptr;
  for (Bucket* bucket = segment(hash)->bucket(hash); bucket != nullptr; bucket = bucket->next()) {
    for (uint64_t found = bucket->candidates(hash_table_detail::tag_of(hash)); found != 0; found &= found - 1) {
      HashedPointer<Item>& item = bucket->places[std::countr_zero(found) / 8].item;
      if (item->key() == key) return &item;
    }
  }
  return nullptr;
}

template <class Item>
template <class Visit>
void HashTable<Item>::for_each_like(uint64_t hash, Visit&& visit) const {
  if (size_ == 0) return;
  for (Bucket* bucket = segment(hash)->bucket(hash); bucket != nullptr; bucket = bucket->next()) {
    for (uint64_t found = bucket->candidates(hash_table_detail::tag_of(hash)); found != 0; found &= found - 1) {
      visit(bucket->places[std::countr_zero(found) / 8].item);
    }
  }
}

template <class Item>
void HashTable<Item>::load_bucket(uint64_t hash) const {
  load_ahead(segment(hash)->bucket(hash));
}

template <class Item>
void HashTable<Item>::load_overflow(uint64_t hash) const {
  if (const Bucket* const overflow = segment(hash)->bucket(hash)->next()) load_ahead(overflow);
}

template <class Item>
const Item* HashTable<Item>::load_item(uint64_t hash) const {
  for (Bucket* bucket = segment(hash)->bucket(hash); bucket != nullptr; bucket = bucket->next()) {
    const uint64_t found = bucket->candidates(hash_table_detail::tag_of(hash));
    if (found == 0) continue;
    const Item* const item = bucket->places[std::countr_zero(found) / 8].item;
    load_lines_ahead(item, 3);  // most items take up to three lines
    return item;
  }
  return nullptr;
}

template <class Item>
void HashTable<Item>::insert(uint64_t hash, Item* item) {
  if (depth_ == 0 && only_.buckets == nullptr) only_ = make_segment(0, 1);
  make_room(hash);
  Segment& home = *segment(hash);
  const uint16_t kept = hash_table_detail::kept_bits(hash, home.depth);
  put(home, home.index(hash), hash_table_detail::tag_of(hash), {item, kept});
  ++size_;
}

template <class Item>
void HashTable<Item>::put(Segment& segment, uint32_t index, uint8_t tag, HashedPointer<Item> item) {
  Bucket* bucket = segment.buckets + index;
  while (bucket->continued) bucket = bucket->next();
  if (bucket->count == Bucket::kItems) {
    auto* overflow = new Bucket;
    bucket_bytes_ += sizeof(Bucket);
    constexpr int kLast = Bucket::kItems - 1;
    overflow->add(bucket->tags[kLast], bucket->places[kLast].item);
    bucket->count = kLast;
    bucket->continued = 1;
    bucket->places[kLast].next = overflow;
    bucket = overflow;
  }
  bucket->add(tag, item);
  ++segment.keys;
}

template <class Item>
void HashTable<Item>::extract(uint64_t hash, const Item* item) {
  Segment* home = segment(hash);
  Bucket* before_last = nullptr;
  Bucket* last = home->bucket(hash);
  Bucket* at = nullptr;
  int place = 0;
  for (;;) {
    for (int i = 0; i < last->count; ++i) {
      if (last->places[i].item == item) {
        at = last;
        place = i;
      }
    }
    if (!last->continued) break;
    before_last = last;
    last = last->next();
  }
  ASSERT(at != nullptr, "the item to take out is in the table");
  ASSERT(home->keys > 0, "a segment counts its keys");
  // The last item of the list fills the hole. An overflow bucket that becomes empty is freed.
  --last->count;
  at->tags[place] = last->tags[last->count];
  at->places[place] = last->places[last->count];
  if (last->count == 0 && before_last != nullptr) {
    before_last->continued = 0;
    delete last;
    bucket_bytes_ -= sizeof(Bucket);
  }
  --home->keys;
  --size_;
  shrink(hash);
}

template <class Item>
void HashTable<Item>::clear() {
  std::vector<Item*> items;
  while (size_ != 0) {
    items.clear();
    take_some(hash_table_detail::kClearedAtOnce, items);
    for (Item* item : items) Item::destroy(item);
  }
  free_all_segments();
}

template <class Item>
void HashTable<Item>::take_some(size_t items_max, std::vector<Item*>& out, uint64_t end) {
  const size_t enough = out.size() + items_max;
  while (taken_below_ != kEndPosition && size_ != 0) {
    if (out.size() >= enough || taken_below_ >= end) return;
    const uint64_t hash = taken_below_ << (64 - kPositionBits);
    Segment* home = segment(hash);
    taken_below_ = scan(taken_below_, out);
    if (depth_ > 0 && home->index(hash) == home->count - 1U) {
      install(nullptr, hash, home->depth);
      free_all_buckets(*home);
      drop(home);
    }
  }
  free_all_segments();
  taken_below_ = 0;
}

template <class Item>
void HashTable<Item>::move_to(HashTable& empty) {
  ASSERT(empty.size_ == 0 && empty.seed_ == seed_, "a table is moved to an empty one of its kind");
  empty.clear();
  std::swap(size_, empty.size_);
  std::swap(bucket_bytes_, empty.bucket_bytes_);
  std::swap(only_, empty.only_);
  std::swap(directory_, empty.directory_);
  std::swap(taken_below_, empty.taken_below_);
  std::swap(depth_, empty.depth_);
  std::swap(deepest_segments_, empty.deepest_segments_);
}

template <class Item>
void HashTable<Item>::free_all_segments() {
  if (only_.buckets != nullptr) free_all_buckets(only_);
  only_ = {};
  const Segment* freed = nullptr;
  for (size_t i = 0; i < directory_size(); ++i) {
    Segment* const segment = directory_[i];
    if (segment == nullptr || segment == freed) continue;
    freed = segment;
    free_all_buckets(*segment);
    drop(segment);
  }
  directory_.reset();
  depth_ = 0;
  deepest_segments_ = 0;
  size_ = 0;
}

// Sets all pointers of the directory that belong to a segment of this depth. `hash` is any hash in it.
template <class Item>
void HashTable<Item>::install(Segment* segment, uint64_t hash, int depth) {
  const int shared_bits = depth_ - depth;
  const uint64_t first = hash >> (64 - depth_) >> shared_bits << shared_bits;
  for (uint64_t i = 0; i < uint64_t{1} << shared_bits; ++i) directory_[first + i] = segment;
}

template <class Item>
void HashTable<Item>::make_room(uint64_t hash) {
  for (;;) {
    Segment* home = segment(hash);
    if (!home->full(hash)) return;
    if (home->count < hash_table_detail::kBucketsMax) {
      resize(*home, hash_table_detail::more_buckets(home->count));
      continue;
    }
    // The directory never has more pointers than the table has keys, even if all hashes were alike: buckets grow longer
    // instead. So they do where the bits of a position do not tell more buckets apart.
    if (uint64_t{2} << home->depth > size_ || home->depth + kCellBits == kPositionBits) return;
    split(home, hash);
  }
}

template <class Item>
void HashTable<Item>::resize(Segment& segment, uint32_t count) {
  Segment fresh = make_segment(segment.depth, count);
  for (uint32_t i = 0; i < segment.count; ++i) {
    Bucket* first = segment.buckets + i;
    for (Bucket* bucket = first; bucket != nullptr;) {
      for (int j = 0; j < bucket->count; ++j) {
        const HashedPointer<Item> item = bucket->places[j].item;
        const uint32_t cell = hash_table_detail::kept_cell(item.hash_bits(), fresh.depth);
        put(fresh, fresh.index_of_cell(cell), bucket->tags[j], item);
      }
      Bucket* next = bucket->next();
      if (bucket != first) {
        delete bucket;
        bucket_bytes_ -= sizeof(Bucket);
      }
      bucket = next;
    }
  }
  free_buckets(segment);
  segment = fresh;
}

// Counts the keys of buckets that came from a segment of another depth. At every eighth depth the keys are hashed
// again.
template <class Item>
void HashTable<Item>::adopt_buckets(Segment& segment, int old_depth) {
  using hash_table_detail::first_kept_bit;
  const bool keeps_bits = first_kept_bit(old_depth) == first_kept_bit(segment.depth);
  for (uint32_t i = 0; i < segment.count && !keeps_bits; ++i) {
    for (int j = 0; j < segment.buckets[i].count; ++j)
      load_ahead(static_cast<Item*>(segment.buckets[i].places[j].item));
  }
  for (uint32_t i = 0; i < segment.count; ++i) {
    for (Bucket* bucket = segment.buckets + i; bucket != nullptr; bucket = bucket->next()) {
      segment.keys += bucket->count;
      for (int j = 0; j < bucket->count && !keeps_bits; ++j) {
        HashedPointer<Item>& item = bucket->places[j].item;
        item = {item, hash_table_detail::kept_bits(hash_of(item->key()), segment.depth)};
      }
    }
  }
}

// Cuts a segment into its halves. The buckets move as they are, because their number is a power of two.
template <class Item>
void HashTable<Item>::split(Segment* old, uint64_t hash) {
  const Segment whole = *old;
  if (depth_ == 0) {
    only_ = {};
  } else {
    drop(old);
  }
  if (whole.depth == depth_) {
    const size_t size = size_t{2} << depth_;
    auto doubled = std::make_unique<Segment*[]>(size);
    for (size_t i = 0; i < size && depth_ > 0; ++i) doubled[i] = directory_[i / 2];
    directory_ = std::move(doubled);
    ++depth_;
    deepest_segments_ = 0;
  }
  const int depth = whole.depth + 1;
  const uint64_t half_bit = uint64_t{1} << (64 - depth);
  const uint32_t half_buckets = whole.count / 2U;
  for (uint32_t half = 0; half < 2; ++half) {
    Segment fresh = make_segment(depth, half_buckets);
    std::memcpy(static_cast<void*>(fresh.buckets), whole.buckets + half * half_buckets, half_buckets * sizeof(Bucket));
    adopt_buckets(fresh, whole.depth);
    install(keep(fresh), half == 0 ? hash & ~half_bit : hash | half_bit, depth);
  }
  if (depth == depth_) deepest_segments_ += 2;
  free_buckets(whole);
}

template <class Item>
void HashTable<Item>::shrink(uint64_t hash) {
  if (size_ == 0) return clear();
  for (;;) {
    Segment* home = segment(hash);
    if (!home->sparse()) return;
    if (merge(home, hash)) continue;
    if (home->count == 1) return;
    resize(*home, std::bit_floor(home->count - 1U));
  }
}

// Joins the segment with its other half if both are small and of the same shape. Returns whether it did.
template <class Item>
bool HashTable<Item>::merge(Segment* segment, uint64_t hash) {
  if (segment->depth == 0 || segment->count == hash_table_detail::kBucketsMax) return false;
  if (!std::has_single_bit(segment->count)) return false;
  const uint64_t half_bit = uint64_t{1} << (64 - segment->depth);
  Segment* other = this->segment(hash ^ half_bit);
  if (other->depth != segment->depth || other->count != segment->count) return false;
  const Segment* halves[2] = {segment, other};
  if ((hash & half_bit) != 0) std::swap(halves[0], halves[1]);

  Segment merged = make_segment(segment->depth - 1, 2U * segment->count);
  for (uint32_t half = 0; half < 2; ++half) {
    const uint32_t half_buckets = halves[half]->count;
    std::memcpy(static_cast<void*>(merged.buckets + half * half_buckets), halves[half]->buckets,
                half_buckets * sizeof(Bucket));
    free_buckets(*halves[half]);
  }
  adopt_buckets(merged, segment->depth);
  if (segment->depth == depth_) deepest_segments_ -= 2;
  *segment = merged;
  install(segment, hash, merged.depth);
  drop(other);
  while (depth_ > 0 && deepest_segments_ == 0) halve_directory();
  return true;
}

template <class Item>
void HashTable<Item>::halve_directory() {
  --depth_;
  if (depth_ == 0) {
    only_ = *directory_[0];
    drop(directory_[0]);
    directory_.reset();
    return;
  }
  auto halved = std::make_unique<Segment*[]>(directory_size());
  for (size_t i = 0; i < directory_size(); ++i) halved[i] = directory_[2 * i];
  directory_ = std::move(halved);
  for (size_t i = 0; i < directory_size(); ++i) deepest_segments_ += directory_[i]->depth == depth_;
}

template <class Item>
template <class Visit>
uint64_t HashTable<Item>::visit_bucket(uint64_t position, uint64_t end, Visit&& visit) const {
  ASSERT(position < end && end <= kEndPosition, "a position is a part of a hash");
  if (size_ == 0) return kEndPosition;
  const uint64_t hash = position << (64 - kPositionBits);
  const Segment* home = segment(hash);
  const uint32_t first_cell = home->cell(hash);
  const uint32_t index = home->index_of_cell(first_cell);
  const uint64_t next = home->start(hash, index + 1);
  const uint32_t last_cell = home->cell((std::min(next, end) - 1) << (64 - kPositionBits));
  for (Bucket* bucket = home->buckets + index; bucket != nullptr; bucket = bucket->next()) {
    for (int i = 0; i < bucket->count; ++i) {
      const HashedPointer<Item> item = bucket->places[i].item;
      const uint32_t cell = hash_table_detail::kept_cell(item.hash_bits(), home->depth);
      if (cell >= first_cell && cell <= last_cell) visit(static_cast<Item*>(item));
    }
  }
  return next;
}

template <class Item>
uint64_t HashTable<Item>::scan(uint64_t position, std::vector<Item*>& out) const {
  return visit_bucket(position, kEndPosition, [&out](Item* item) { out.push_back(item); });
}

template <class Item>
uint64_t HashTable<Item>::bucket_start(uint64_t hash) const {
  const Segment* home = segment(hash);
  return home->start(hash, home->index(hash));
}

template <class Item>
template <class Move>
uint64_t HashTable<Item>::repack_segment(uint64_t position, Allocator& allocator, Move&& move) {
  if (size_ == 0) return kEndPosition;
  const uint64_t hash = position << (64 - kPositionBits);
  Segment& home = *segment(hash);
  // All blocks of a size class that is a multiple of 64 bytes are aligned as buckets need it.
  home.buckets = static_cast<Bucket*>(allocator.repack(home.buckets));
  for (uint32_t i = 0; i < home.count; ++i) {
    for (int j = 0; j < home.buckets[i].count; ++j) load_ahead(static_cast<Item*>(home.buckets[i].places[j].item));
  }
  for (uint32_t i = 0; i < home.count; ++i) {
    for (Bucket* bucket = home.buckets + i; bucket != nullptr; bucket = bucket->next()) {
      for (int j = 0; j < bucket->count; ++j) bucket->places[j].item = move(static_cast<Item*>(bucket->places[j].item));
      if (bucket->continued)
        bucket->places[Bucket::kItems - 1].next = static_cast<Bucket*>(allocator.repack(bucket->next()));
    }
  }
  return home.start(hash, home.count);
}

// An item of a few neighbouring buckets: they are read together, and have more nearly the same number of items than
// single buckets.
template <class Item>
typename HashTable<Item>::Group HashTable<Item>::group(uint64_t hash) const {
  const Segment* home = segment(hash);
  const uint32_t first = home->index(hash) & ~(hash_table_detail::kNeighbours - 1);
  const uint32_t end = std::min<uint32_t>(first + hash_table_detail::kNeighbours, home->count);
  Group group{home->buckets + first, home->buckets + end, 0};
  for (Bucket* head = group.first; head != group.end; ++head) {
    for (Bucket* at = head; at != nullptr; at = at->next()) group.items += at->count;
  }
  return group;
}

template <class Item>
Item* HashTable<Item>::item(const Group& group, uint64_t index) const {
  for (Bucket* head = group.first; head != group.end; ++head) {
    for (Bucket* at = head; at != nullptr; at = at->next()) {
      if (index < at->count) return at->places[index].item;
      index -= at->count;
    }
  }
  ASSERT(false, "a group has the items that were counted");
}

template <class Item>
Item* HashTable<Item>::random(Random& random) const {
  ASSERT(size_ > 0, "an empty table has no item");
  for (int tries = 0; tries < hash_table_detail::kRandomTriesMax; ++tries) {
    const Group near = group(random.next());
    if (near.items > 0) return item(near, random.below(near.items));
  }
  std::vector<Item*> found;
  for (uint64_t position = random.next() >> (64 - kPositionBits); found.empty();) {
    position = scan(position == kEndPosition ? 0 : position, found);
  }
  return found[random.below(found.size())];
}

}  // namespace chainring::engine
