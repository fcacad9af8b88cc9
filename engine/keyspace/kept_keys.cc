#include "engine/keyspace/kept_keys.h"

#include <algorithm>

#include "engine/keyspace/key_store.h"
#include "engine/table/hash_table_impl.h"

namespace chainring::engine {
namespace {

static_assert(EvictionScope::kDatabases == kDatabaseCount);

// A table gets its list at so many kept keys for each evictable one, and loses it at half as many.
constexpr uint64_t kKeptPerListedKey = 64;

uint64_t position_of_hash(uint64_t hash) { return hash >> (64 - kPositionBits); }

KeptSums as_kept(const Entry& entry) {
  const uint64_t bytes = entry.memory_bytes();
  KeptSums sums{1, entry.has_deadline() ? 1U : 0U, bytes, entry.plain_bytes() - bytes};
  if (entry.is_protected()) sums.protected_keys = {1, sums.expiring, bytes};
  return sums;
}

}  // namespace

void KeptSums::operator+=(const KeptSums& more) {
  keys += more.keys;
  expiring += more.expiring;
  bytes += more.bytes;
  saved_bytes += more.saved_bytes;
  protected_keys += more.protected_keys;
}

KeptSums KeptSums::operator-() const {
  KeptSums negated{-keys, -expiring, -bytes, -saved_bytes};
  negated.protected_keys -= protected_keys;
  return negated;
}

KeptKeys::KeptKeys(const KeyStore& store, EvictionScope scope)
    : store_(store), scope_(std::move(scope)), slots_(kSlotCount) {
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    for (uint8_t db = 0; db < kDatabaseCount && store.counts(slot).keys > 0; ++db) recount(slot, db);
  }
}

const KeptKeys::OfTable* KeptKeys::find(Slot slot, uint8_t db) const {
  const std::vector<OfTable>& tables = slots_[slot].tables;
  const auto found = std::ranges::find(tables, db, &OfTable::db);
  return found == tables.end() ? nullptr : &*found;
}

KeptKeys::OfTable& KeptKeys::table_of(Slot slot, uint8_t db) {
  std::vector<OfTable>& tables = slots_[slot].tables;
  const auto found = std::ranges::find(tables, db, &OfTable::db);
  return found == tables.end() ? tables.emplace_back(OfTable{slot, db}) : *found;
}

const KeptSums& KeptKeys::of(Slot slot, uint8_t db) const {
  const OfTable* const table = find(slot, db);
  return table == nullptr ? kNothingKept : table->sums;
}

bool KeptKeys::lists(Slot slot, uint8_t db) const {
  const OfTable* const table = scope_.has_all_of(db) ? nullptr : find(slot, db);
  return table != nullptr && table->stage == Stage::listed;
}

void KeptKeys::for_each_listed(Slot slot, uint8_t db, uint64_t from,
                               const std::function<bool(const Entry&)>& visit) const {
  const TableId id{slot, db};
  const auto visit_all = [&](auto begin, auto end) {
    return std::all_of(begin, end, [&](const auto& listed) {
      const Entry* const entry = store_.find_by_hash({listed.second, slot, db});
      return entry == nullptr || visit(*entry);
    });
  };
  const auto middle = listed_.lower_bound({id, from});
  if (visit_all(middle, listed_.upper_bound({id, UINT64_MAX}))) visit_all(listed_.lower_bound({id, 0}), middle);
}

void KeptKeys::add(OfTable& table, const KeptSums& more) {
  table.sums += more;
  slots_[table.slot].keys += static_cast<uint32_t>(more.keys);
  slots_[table.slot].expiring += static_cast<uint32_t>(more.expiring);
  all_ += more;
}

// A key that the walk has not reached is counted when it gets there.
void KeptKeys::add_if_counted(const Key& key, const KeptSums& more) {
  OfTable& table = table_of(key.slot, key.db);
  if (table.stage != Stage::counting || position_of_hash(key.hash) < walks_.at(table.id())) add(table, more);
}

// These four stay out of line, so that they do not slow down writes while the setting is empty.
[[gnu::noinline]] void KeptKeys::forget(const Key& key, const Entry& entry) {
  if (is_kept(key.db, entry.key())) return add_if_counted(key, -as_kept(entry));
  if (lists(key.slot, key.db)) listed_.erase({{key.slot, key.db}, key.hash});
}

[[gnu::noinline]] void KeptKeys::learn(const Key& key, const Entry& entry) {
  if (is_kept(key.db, entry.key())) return add_if_counted(key, as_kept(entry));
  if (lists(key.slot, key.db)) listed_.insert({{key.slot, key.db}, key.hash});
}

[[gnu::noinline]] void KeptKeys::resize(const Key& key, const Entry& entry, uint64_t more_bytes) {
  if (!is_kept(key.db, entry.key())) return;
  add_if_counted(key, {.bytes = more_bytes, .protected_keys = {0, 0, entry.is_protected() ? more_bytes : 0}});
}

[[gnu::noinline]] void KeptKeys::finish(const Key& key, const Keyspace& keys) {
  if (!scope_.has_all_of(key.db) && find(key.slot, key.db) != nullptr) review(table_of(key.slot, key.db), keys);
}

// Updates the kept keys' share of the table's own memory, and decides whether the table needs a list.
void KeptKeys::review(OfTable& table, const Keyspace& keys) {
  const uint64_t kept = table.sums.keys;
  const uint64_t own_bytes = keys.memory_bytes() - keys.entry_bytes + (table.db == 0 ? 0 : sizeof(Keyspace));
  const uint64_t share = kept == 0 ? 0 : own_bytes * kept / keys.table.size();
  add(table, {.bytes = share - std::exchange(table.share_bytes, share)});

  const uint64_t evictable = keys.table.size() - kept;
  if (table.stage == Stage::listed && 2 * kept < evictable * kKeptPerListedKey) {
    drop_list(table);
  } else if (table.stage == Stage::counted && kept >= (evictable + 1) * kKeptPerListedKey) {
    table.stage = Stage::listed;
    if (evictable > 0) walks_[table.id()] = 0;
  }
}

void KeptKeys::drop_list(OfTable& table) {
  listed_.erase(listed_.lower_bound({table.id(), 0}), listed_.upper_bound({table.id(), UINT64_MAX}));
  walks_.erase(table.id());
  table.stage = Stage::counted;
}

void KeptKeys::recount(Slot slot, uint8_t db) {
  if (db >= kDatabaseCount || scope_.has_all_of(db)) return;
  if (find(slot, db) != nullptr) {
    OfTable& old = table_of(slot, db);
    add(old, -old.sums);
    if (old.stage == Stage::counting) --tables_to_count_;
    drop_list(old);
    std::erase_if(slots_[slot].tables, [db](const OfTable& table) { return table.db == db; });
  }
  const Keyspace* const keys = store_.keyspace(slot, db);
  if (keys == nullptr || keys->table.size() == 0) return;
  table_of(slot, db).stage = Stage::counting;
  ++tables_to_count_;
  walks_[{slot, db}] = 0;
}

// Returns the number of visited keys. After the table has shrunk, a bucket may begin before the position.
size_t KeptKeys::walk_bucket(OfTable& table, const Keyspace& keys, uint64_t& position) {
  const uint64_t from = position;
  size_t visited = 0;
  keys.table.visit_bucket(from, kEndPosition, [](const Entry* entry) { __builtin_prefetch(entry); });
  position = keys.table.visit_bucket(from, kEndPosition, [&](const Entry* entry) {
    ++visited;
    if (!is_kept(table.db, entry->key())) {
      if (table.stage == Stage::listed) listed_.insert({table.id(), store_.hash_of(entry->key())});
    } else if (table.stage == Stage::counting && position_of_hash(store_.hash_of(entry->key())) >= from) {
      add(table, as_kept(*entry));
    }
  });
  return visited;
}

void KeptKeys::work(size_t keys_max) {
  for (size_t done = 0; done < keys_max && has_work();) {
    auto& [id, position] = *walks_.begin();
    OfTable& table = table_of(id.first, id.second);
    const Keyspace& keys = *store_.keyspace(table.slot, table.db);
    done += 1 + walk_bucket(table, keys, position);
    if (position != kEndPosition) continue;
    walks_.erase(walks_.begin());
    if (table.stage != Stage::counting) continue;
    table.stage = Stage::counted;
    --tables_to_count_;
    review(table, keys);
  }
}

}  // namespace chainring::engine
