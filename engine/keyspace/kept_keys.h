// Counts the keys that evict-only keeps, by table, by slot and in all [kept-keys]. A table has the keys of one slot in
// one database.
//
// A table that was not filled key by key is counted in steps, by work(). Until then the sums lack some of its keys. So
// they only guide the sampling and the limits, and is_kept() alone says whether a key may be evicted.
//
// Where evictable keys are rare among kept ones, a sample would have to pass too many keys. The hashes of the evictable
// keys of such a table are listed.
//
// Thread-safety: none. The KeyStore owns it. Memory, which is not counted: 0.5 MiB, 80 bytes for each table with kept
// keys, and up to 2 bytes for each kept key.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/settings/eviction_scope.h"
#include "engine/eviction/eviction.h"
#include "engine/keyspace/entry.h"
#include "engine/ops.h"

namespace chainring::engine {

class KeyStore;  // engine/keyspace/key_store.h
struct Key;
struct Keyspace;

struct KeptSums {
  uint64_t keys = 0;
  uint64_t expiring = 0;     // those with a TTL
  uint64_t bytes = 0;        // with their share of the tables
  uint64_t saved_bytes = 0;  // by compression
  ProtectedKeys protected_keys = {};

  [[nodiscard]] uint64_t plain_bytes() const { return bytes + saved_bytes; }
  void operator+=(const KeptSums& more);
  [[nodiscard]] KeptSums operator-() const;  // the figures wrap around
};
inline constexpr KeptSums kNothingKept;

class KeptKeys {
 public:
  KeptKeys(const KeyStore& store, EvictionScope scope);

  [[nodiscard]] const EvictionScope& scope() const { return scope_; }
  // Notes and guests are not kept keys.
  [[nodiscard]] bool is_kept(uint8_t db, std::string_view key) const {
    return db < kDatabaseCount && !scope_.has(db, key);
  }
  [[nodiscard]] const KeptSums& all() const { return all_; }
  [[nodiscard]] const KeptSums& of(Slot slot, uint8_t db) const;
  [[nodiscard]] uint32_t keys_of(Slot slot) const { return slots_[slot].keys; }
  [[nodiscard]] uint32_t expiring_of(Slot slot) const { return slots_[slot].expiring; }
  [[nodiscard]] bool is_counting() const { return tables_to_count_ > 0; }

  [[nodiscard]] bool lists(Slot slot, uint8_t db) const;
  // Calls `visit` for the listed keys of a table, from the hash `from` on and round once, until it returns false.
  void for_each_listed(Slot slot, uint8_t db, uint64_t from, const std::function<bool(const Entry&)>& visit) const;

  // As in KeyStore::Change, which calls finish() at its end.
  void forget(const Key& key, const Entry& entry);
  void learn(const Key& key, const Entry& entry);
  void resize(const Key& key, const Entry& entry, uint64_t more_bytes);
  void finish(const Key& key, const Keyspace& keys);
  // Call it after all keys of a table were removed or replaced.
  void recount(Slot slot, uint8_t db);

  [[nodiscard]] bool has_work() const { return !walks_.empty(); }
  // Counts or lists about `keys_max` keys. It changes no key, so commands may be suspended.
  void work(size_t keys_max);

 private:
  using TableId = std::pair<Slot, uint8_t>;
  enum class Stage : uint8_t { counting, counted, listed };  // a list is complete when its walk has ended
  struct OfTable {
    Slot slot = 0;
    uint8_t db = 0;
    Stage stage = Stage::counted;
    uint64_t share_bytes = 0;  // the part of sums.bytes that is not entries
    KeptSums sums = {};
    [[nodiscard]] TableId id() const { return {slot, db}; }
  };
  struct OfSlot {
    uint32_t keys = 0;
    uint32_t expiring = 0;
    std::vector<OfTable> tables;
  };

  [[nodiscard]] const OfTable* find(Slot slot, uint8_t db) const;
  [[nodiscard]] OfTable& table_of(Slot slot, uint8_t db);
  void add(OfTable& table, const KeptSums& more);
  void add_if_counted(const Key& key, const KeptSums& more);
  void review(OfTable& table, const Keyspace& keys);
  void drop_list(OfTable& table);
  size_t walk_bucket(OfTable& table, const Keyspace& keys, uint64_t& position);

  const KeyStore& store_;
  const EvictionScope scope_;
  KeptSums all_;
  std::vector<OfSlot> slots_;
  std::map<TableId, uint64_t> walks_;  // the keys before this position are counted, or listed
  size_t tables_to_count_ = 0;
  std::set<std::pair<TableId, uint64_t>> listed_;
};

}  // namespace chainring::engine
