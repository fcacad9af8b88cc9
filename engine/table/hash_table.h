// The hash table of one slot in one database, and of large sets, hashes and sorted sets: from keys to items.
//
// Keys lie in hash order. The hash's leading `depth` bits select a segment through the directory (extendible hashing,
// Fagin et al. 1979); the bits behind them a bucket in it. A bucket is one cache line: seven items with a byte of
// their hash each; a full one is continued in an overflow bucket. A segment grows by a third or a half at a time until
// it has kBucketsMax buckets, and is then cut in two. So no operation moves more than one segment (about 350 keys).
// Only the directory, with one pointer for each segment, is copied as a whole. A sparse segment shrinks or joins its
// sibling.
//
// Because keys are in hash order, the position of a scan is simply the leading part of a hash
// (engine/generic/cursor.h). It means the same in every table with the same seed, whatever its size. A scan from 0 to
// the end returns every key that exists during the whole scan.
//
// An Item has `std::string_view key() const` and `static void destroy(Item*)`. The functions are defined in
// hash_table_impl.h, which one file for each kind of item includes.
//
// Thread-safety: none. Ownership: of the items in it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/load_ahead.h"
#include "base/random.h"
#include "base/world/allocator.h"
#include "engine/table/hashed_pointer.h"

namespace chainring::engine {

// XXH3 with the cluster's seed.
[[nodiscard]] uint64_t hash_key(std::string_view key, uint64_t seed);

// Positions of scans are the leading bits of hashes. A cursor has room for so many of them beside the slot.
inline constexpr int kPositionBits = 38;
inline constexpr uint64_t kEndPosition = uint64_t{1} << kPositionBits;

template <class Item>
class HashTable {
 public:
  explicit HashTable(uint64_t seed) : seed_(seed) {}
  ~HashTable() { clear(); }
  HashTable(const HashTable&) = delete;
  HashTable& operator=(const HashTable&) = delete;

  [[nodiscard]] uint64_t size() const { return size_; }
  [[nodiscard]] uint64_t memory_bytes() const;  // of the table itself, without its items

  [[nodiscard]] uint64_t hash_of(std::string_view key) const { return hash_key(key, seed_); }

  // `hash` is hash_key(key, seed) in all of these.
  [[nodiscard]] Item* find(uint64_t hash, std::string_view key) const {
    HashedPointer<Item>* const found = place(hash, key);
    if (found == nullptr) return nullptr;
    return *found;
  }
  // Where the table keeps the key's item, for putting another one with the same key there; nullptr when there is none.
  // Lifetime: until the next insert() or extract().
  [[nodiscard]] HashedPointer<Item>* place(uint64_t hash, std::string_view key) const;
  // Calls visit(item) for the items that may have this hash: all that do, and a few others.
  template <class Visit>
  void for_each_like(uint64_t hash, Visit&& visit) const;
  // Load what find() is going to read: first the segment, a while later the bucket, then the item. They pay when it is
  // known long before what will be looked up. REQUIRES: size() > 0.
  void load_segment(uint64_t hash) const { load_ahead(segment(hash)); }
  void load_bucket(uint64_t hash) const;
  // Loads the continuation of that bucket, which insert() and extract() read.
  void load_overflow(uint64_t hash) const;
  // Returns the item that it loads. That is most likely the one with this hash, but may be another one, or nullptr.
  const Item* load_item(uint64_t hash) const;
  // REQUIRES: the key is not there.
  void insert(uint64_t hash, Item* item);
  // Takes the item out of the table; the caller owns it then. REQUIRES: it is there.
  void extract(uint64_t hash, const Item* item);
  void clear();
  // Moves all items to another table. REQUIRES: that one is empty and has the same seed.
  void move_to(HashTable& empty);
  // Empties the table in steps: adds about `items_max` items to `out`, which the caller owns then. It is finished when
  // size() is 0. Until then the table may only be emptied, moved or destroyed. Its memory is given back on the way.
  // It stops at `end`, and the rest can still be scanned. REQUIRES: `end` is the start of a bucket, or kEndPosition.
  void take_some(size_t items_max, std::vector<Item*>& out, uint64_t end = kEndPosition);

  // Adds the items from `position` to the end of its bucket to `out`, and returns the next position, or kEndPosition.
  // The first position is 0. A few items from just before the position may come too, if it was returned by a table of
  // another size. REQUIRES: position < kEndPosition.
  uint64_t scan(uint64_t position, std::vector<Item*>& out) const;
  // The same with a call of visit(item) for each. It leaves out items from `end` on, with the same tolerance.
  template <class Visit>
  uint64_t visit_bucket(uint64_t position, uint64_t end, Visit&& visit) const;
  // The first position of the bucket for this hash. REQUIRES: size() > 0.
  [[nodiscard]] uint64_t bucket_start(uint64_t hash) const;
  // Moves the buckets of the segment at `position` out of sparse pages, and replaces each of its items by move(item).
  // Returns the position of the next segment. REQUIRES: position < kEndPosition.
  template <class Move>
  uint64_t repack_segment(uint64_t position, Allocator& allocator, Move&& move);

  // A random item, nearly uniformly distributed. REQUIRES: size() > 0.
  [[nodiscard]] Item* random(Random& random) const;

 private:
  static constexpr int kCellBits = 9;
  struct Bucket;
  // Buckets of the keys whose hashes begin with the same `depth` bits, in hash order.
  struct Segment {
    Bucket* buckets = nullptr;
    uint32_t keys = 0;
    uint8_t depth = 0;
    uint8_t count = 0;  // of buckets

    // The kCellBits bits of a hash behind the first `depth` tell its cell. Each bucket has a run of whole cells.
    [[nodiscard]] uint32_t cell(uint64_t hash) const {
      return static_cast<uint32_t>(hash << depth >> (64 - kCellBits));
    }
    [[nodiscard]] uint32_t index_of_cell(uint32_t cell) const { return cell * count >> kCellBits; }
    [[nodiscard]] uint32_t index(uint64_t hash) const { return index_of_cell(cell(hash)); }
    // The position at which a bucket begins. `hash` is any in the segment. REQUIRES: index <= count.
    [[nodiscard]] uint64_t start(uint64_t hash, uint32_t index) const;
    [[nodiscard]] Bucket* bucket(uint64_t hash) const;
    [[nodiscard]] bool full(uint64_t hash) const;  // `hash` is any in it
    [[nodiscard]] bool sparse() const;
  };

  // Buckets that lie beside each other, so that random items of them are quickly found.
  struct Group {
    Bucket* first;
    Bucket* end;
    uint64_t items;
  };
  [[nodiscard]] Group group(uint64_t hash) const;
  [[nodiscard]] Item* item(const Group& group, uint64_t index) const;

  [[nodiscard]] const Segment* segment(uint64_t hash) const {
    return depth_ == 0 ? &only_ : directory_[hash >> (64 - depth_)];
  }
  [[nodiscard]] Segment* segment(uint64_t hash) { return const_cast<Segment*>(std::as_const(*this).segment(hash)); }
  [[nodiscard]] Segment make_segment(int depth, uint32_t count);
  void free_buckets(const Segment& segment);  // the overflow buckets must have been moved or freed
  void free_all_buckets(const Segment& segment);
  [[nodiscard]] Segment* keep(const Segment& segment);  // for the directory
  void drop(Segment* segment);                          // which has no buckets any more
  void free_all_segments();
  [[nodiscard]] size_t directory_size() const { return depth_ == 0 ? 0 : size_t{1} << depth_; }
  void put(Segment& segment, uint32_t index, uint8_t tag, HashedPointer<Item> item);
  void install(Segment* segment, uint64_t hash, int depth);
  void make_room(uint64_t hash);
  void shrink(uint64_t hash);
  void resize(Segment& segment, uint32_t count);
  void adopt_buckets(Segment& segment, int old_depth);
  void split(Segment* old, uint64_t hash);
  bool merge(Segment* segment, uint64_t hash);
  void halve_directory();

  uint64_t seed_;
  uint64_t size_ = 0;
  uint64_t bucket_bytes_ = 0;
  Segment only_;                           // used while depth_ == 0, as in most slots: a look-up reads one line less
  std::unique_ptr<Segment*[]> directory_;  // 2^depth_ pointers while depth_ > 0; neighbours may share a segment
  int depth_ = 0;
  uint32_t deepest_segments_ = 0;  // the number of segments with this depth, while depth_ > 0
  uint64_t taken_below_ = 0;       // take_some() has taken the items before this position
};

}  // namespace chainring::engine
