// Frees deleted keys in small steps, so that a large value or a flushed table does not block the event loop.
//
// **[freed-in-steps]** The memory of a flushed table or a large value counts as free step by step, as it is freed in
// the background. A snapshot that alone holds such a table frees the keys that it has read.
//
// Thread-safety: none. Ownership: it owns all that it is given.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>

#include "engine/keyspace/entry.h"
#include "engine/table/hash_table.h"

namespace chainring::engine {

class Snapshots;  // engine/keyspace/snapshots.h

class Garbage {
 public:
  Garbage();
  ~Garbage();
  Garbage(const Garbage&) = delete;
  Garbage& operator=(const Garbage&) = delete;

  void add(Entry* entry);  // an entry with few elements is freed at once
  // Takes all entries out of `table`. `bytes` is their memory together with that of the table.
  void add(HashTable<Entry>& table, uint64_t hash_seed, uint64_t bytes);
  // Takes other memory. Each call of `free_part` frees a little of it, until one returns false.
  void add(std::function<bool()> free_part, uint64_t bytes);
  // These get the entries that they have pinned. It may be nullptr.
  void set_snapshots(Snapshots* snapshots) { snapshots_ = snapshots; }
  // Frees about `elements_max` keys and elements. Returns whether there are more.
  bool free_some(size_t elements_max);

  // An undo log keeps deleted keys until it is rolled back or dropped. They count as garbage meanwhile.
  void count_kept(uint64_t bytes) { kept_bytes_ += bytes; }
  void uncount_kept(uint64_t bytes) { kept_bytes_ -= bytes; }
  [[nodiscard]] uint64_t bytes() const { return queued_bytes_ + kept_bytes_; }
  [[nodiscard]] uint64_t queued_bytes() const { return queued_bytes_; }  // what free_some() can free now

 private:
  struct Item {
    std::unique_ptr<HashTable<Entry>> table;  // either this, the entry or free_part is set
    Entry* entry = nullptr;
    uint64_t bytes = 0;
    std::function<bool()> free_part = {};
  };

  // Both return how many they have freed.
  size_t free_some_of_value(Item& item, size_t elements_max);
  size_t free_some_of_table(Item& item, size_t elements_max);

  std::deque<Item> items_;
  uint64_t queued_bytes_ = 0;
  uint64_t kept_bytes_ = 0;
  Snapshots* snapshots_ = nullptr;
};

}  // namespace chainring::engine
