#include "engine/keyspace/key_store.h"

#include <xxhash.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "engine/keyspace/keyspace_change.h"
#include "engine/keyspace/snapshots.h"
#include "engine/table/hash_table_impl.h"
#include "protocol/slot.h"

namespace chainring::engine {
namespace {

constexpr size_t kFreedAtOnceMax = 4;            // keys of one table; more are freed later
constexpr uint64_t kBytesFreedAtOnceMax = 4096;  // of one table
// Every member has a note for a moment in each slot of a transaction, so small keyspaces are used again.
constexpr size_t kSpareKeyspacesMax = 512;
constexpr uint64_t kSpareKeyspaceBytesMax = 512;

// Offers the text of a raw string that belongs to no key any more.
class OfferedEntry final : public OfferedMemory {
 public:
  OfferedEntry(Entry* entry, std::string_view text) : OfferedMemory(text), entry_(entry) {}
  ~OfferedEntry() { Entry::destroy(entry_); }

 private:
  Entry* entry_;
};

// Thousands of slots have traces at the same time, so the size of their keyspaces matters.
uint64_t in_flight_bytes_of(const Keyspace& keys, uint8_t db) {
  return keys.memory_bytes() + (holds_traces(db) ? sizeof(Keyspace) : 0);
}

}  // namespace

template class HashTable<Entry>;

uint64_t hash_key(std::string_view key, uint64_t seed) { return XXH3_64bits_withSeed(key.data(), key.size(), seed); }

void Keyspace::move_to(Keyspace& empty) {
  table.move_to(empty.table);
  empty.deadlines.swap(deadlines);
  std::swap(entry_bytes, empty.entry_bytes);
  std::swap(expiring, empty.expiring);
  std::swap(with_expiring_elements, empty.with_expiring_elements);
  std::swap(protected_keys, empty.protected_keys);
}

KeyStore::KeyStore(uint64_t hash_seed) : slots_(kSlotCount), counts_(kSlotCount) { context_.hash_seed = hash_seed; }

KeyStore::~KeyStore() { ASSERT(snapshots_ == nullptr, "a snapshot does not outlive its store"); }

void KeyStore::set_snapshots(std::unique_ptr<Snapshots> snapshots) {
  snapshots_ = std::move(snapshots);
  garbage_.set_snapshots(snapshots_.get());
  record(undo_);
}

bool KeyStore::has_snapshot_after(uint64_t cut) const {
  return snapshots_ != nullptr && snapshots_->has_one_after(cut);
}

bool KeyStore::is_pinned(const Entry* entry) const { return snapshots_ != nullptr && snapshots_->is_pinned(entry); }

void KeyStore::before_change(const Key& key) {
  if (snapshots_ != nullptr) [[unlikely]]
    snapshots_->before_key_change(key);
}

Entry* KeyStore::moved(const Entry* from, Entry* to) {
  if (snapshots_ != nullptr) [[unlikely]]
    snapshots_->on_moved(from, to);
  return to;
}

Key KeyStore::key(std::string_view text, uint8_t db) const { return key_in(protocol::slot_of(text), text, db); }

Keyspace& KeyStore::keyspace_for_writing(Slot slot, uint8_t db) {
  ASSERT(slot < kSlotCount && db < kKeyspaceCount, "slot and database are judged by the caller");
  if (db == kNotesDatabase) ++note_changes_;
  Keyspace* const keys = keyspace(slot, db);
  return keys != nullptr ? *keys : make_keyspace(slot, db);
}

[[gnu::noinline]] Keyspace& KeyStore::make_keyspace(Slot slot, uint8_t db) {
  auto& keys = slots_[slot];
  if (keys == nullptr) keys = std::make_unique<SlotKeys>(context_.hash_seed);
  if (db == 0) return keys->first;
  if (keys->others == nullptr) {
    const bool takes_spare = db == kNotesDatabase && !spare_for_notes_.empty();
    keys->others = takes_spare ? std::move(spare_for_notes_.back()) : std::make_unique<OtherKeyspaces>();
    if (takes_spare) spare_for_notes_.pop_back();
    memory_bytes_ += sizeof(OtherKeyspaces);
  }
  auto& other = (*keys->others)[db - 1];
  if (other == nullptr) other = std::make_unique<Keyspace>(context_.hash_seed);
  memory_bytes_ += sizeof(Keyspace) + other->memory_bytes();
  if (db >= kDatabaseCount) count_in_flight(db, in_flight_bytes_of(*other, db));
  return *other;
}

// Notes, guests and the keys of a small cache pass through all slots. The empty tables that they leave behind would
// take megabytes, which no eviction frees.
void KeyStore::release_if_empty(Slot slot, uint8_t db) {
  if (db == 0) return;
  std::unique_ptr<OtherKeyspaces>& others = slots_[slot]->others;
  std::unique_ptr<Keyspace>& place = (*others)[db - 1];
  if (place->table.size() > 0) return;
  if (snapshots_ != nullptr) snapshots_->take_if_unread(slot, *place);
  recount_kept(slot, db);
  std::unique_ptr<Keyspace> empty = std::move(place);
  const uint64_t bytes = empty->memory_bytes();
  memory_bytes_ -= sizeof(Keyspace) + bytes;
  if (db >= kDatabaseCount) count_in_flight(db, -in_flight_bytes_of(*empty, db));
  if (std::ranges::any_of(*others, [](const auto& other) { return other != nullptr; })) return;
  memory_bytes_ -= sizeof(OtherKeyspaces);
  if (db == kNotesDatabase && bytes <= kSpareKeyspaceBytesMax && spare_for_notes_.size() < kSpareKeyspacesMax) {
    place = std::move(empty);
    spare_for_notes_.push_back(std::move(others));
  }
  others = nullptr;
}

void KeyStore::update_earliest(Slot slot) {
  Millis least = kNoDeadline;
  for (uint8_t db = 0; db < kDatabaseCount; ++db) {
    if (const Keyspace* keys = keyspace(slot, db)) least = std::min(least, keys->deadlines.earliest());
  }
  earliest_.set(slot, least);
}

Entry* KeyStore::first_deadline(Slot slot, uint8_t& db) const {
  const Keyspace* first = nullptr;
  for (uint8_t i = 0; i < kDatabaseCount; ++i) {
    const Keyspace* keys = keyspace(slot, i);
    if (keys == nullptr || keys->deadlines.earliest() >= (first == nullptr ? kNoDeadline : first->deadlines.earliest()))
      continue;
    first = keys;
    db = i;
  }
  return first == nullptr ? nullptr : first->deadlines.first(first->table);
}

[[gnu::flatten]] Entry* KeyStore::find(const Key& key) const {
  const Keyspace* keys = keyspace(key.slot, key.db);
  return keys == nullptr ? nullptr : keys->table.find(key.hash, key.text);
}

const Entry* KeyStore::find_by_hash(const KeyPlace& key) const {
  const Keyspace* const keys = keyspace(key.slot, key.db);
  const Entry* found = nullptr;
  if (keys == nullptr) return found;
  keys->table.for_each_like(key.hash, [&](const Entry* entry) {
    if (hash_of(entry->key()) == key.hash) found = entry;
  });
  return found;
}

// Each loop reads what the one before it has loaded.
[[gnu::flatten]] void KeyStore::look_ahead(std::span<const KeyPlace> keys) const {
  ASSERT(keys.size() <= kLookedAheadMax, "the caller looks ahead in steps");
  struct Search {
    const Table* table;
    uint64_t hash;
    const Entry* entry;
  };
  std::array<Search, kLookedAheadMax> all;
  size_t count = 0;
  for (const KeyPlace& key : keys) {
    const Keyspace* const found = keyspace(key.slot, key.db);
    if (found == nullptr) continue;
    load_whole(*found);
    all[count++] = {&found->table, key.hash, nullptr};
  }
  // Each step returns whether the search goes on.
  const auto for_each = [&](auto&& step) {
    const std::span<Search> searches(all.data(), std::exchange(count, 0));
    for (Search& search : searches) {
      if (step(search)) all[count++] = search;
    }
  };
  for_each([](const Search& search) {
    if (search.table->size() == 0) return false;
    search.table->load_segment(search.hash);
    return true;
  });
  for (size_t i = 0; i < count; ++i) all[i].table->load_bucket(all[i].hash);
  for_each([](Search& search) { return (search.entry = search.table->load_item(search.hash)) != nullptr; });
  for_each([](const Search& search) { return search.entry->load_value(); });
  for (size_t i = 0; i < count; ++i) all[i].entry->load_long_string();
}

void KeyStore::look_ahead(const KeyPlace& key, std::span<const std::string_view> elements) const {
  const Keyspace* const keys = keyspace(key.slot, key.db);
  const Entry* const entry = keys == nullptr || keys->table.size() == 0 ? nullptr : keys->table.load_item(key.hash);
  if (entry == nullptr || entry->encoding() != Encoding::hashtable) return;
  const auto load_elements = type_ops(entry->type()).look_ahead;
  if (load_elements != nullptr) load_elements(context_, entry->value(), elements);
}

void KeyStore::set_eviction_scope(const EvictionScope& scope) {
  if (kept_ != nullptr && kept_->scope() == scope) return;
  kept_ = scope.has_all_keys() ? nullptr : std::make_unique<KeptKeys>(*this, scope);
}

// The ranking sees only the cache, as if it had the remaining memory for itself.
[[gnu::always_inline]] inline void KeyStore::note_first_access(const Key& key, Entry& entry) {
  if (!uses_.ranks() || kept_ == nullptr) return uses_.note_first(entry, key.hash, {all_.keys, memory_bytes_});
  if (is_kept(key.db, entry.key())) return uses_.note_kept(entry);
  uses_.note_first(entry, key.hash, {all_.keys - kept().keys, memory_bytes_ - kept().bytes});
}

[[gnu::noinline]] void KeyStore::note_access_beside_kept(Entry& entry, uint8_t db) {
  is_kept(db, entry.key()) ? uses_.note_kept(entry) : uses_.note(entry, all_.keys - kept().keys);
}

[[gnu::noinline, gnu::flatten]] void KeyStore::note_telling_read(Entry& entry, KeyPlace key, bool at_head) {
  if (key.db < kDatabaseCount) uses_.note_read(entry, key, ranked_keys_beside(entry, key.db), at_head);
}

void KeyStore::insert(const Key& key, Entry* entry) {
  Keyspace& keys = keyspace_for_writing(key.slot, key.db);
  Change change(*this, key, keys);
  keys.table.insert(key.hash, entry);
  change.learn(entry);
}

void KeyStore::install(const Key& key, Entry* entry) {
  Keyspace& keys = keyspace_for_writing(key.slot, key.db);
  HashedPointer<Entry>* const place = keys.table.place(key.hash, key.text);
  if (place == nullptr) {
    if (undo_ != nullptr) keep(key, nullptr);
    if (key.db < kDatabaseCount) note_first_access(key, *entry);
    return insert(key, entry);
  }
  entry->succeed(**place);
  Change change(*this, key, keys);
  Entry* old = std::exchange(*place, entry);
  change.forget(old);
  undo_ != nullptr ? keep(key, old) : garbage_.add(old);
  note_access(entry, key.db);
  change.learn(entry);
}

// A string that takes the place of one of its size changes no figure of its keyspace.
[[gnu::flatten, gnu::noinline]] void KeyStore::set(const Key& key, std::string_view text, Millis deadline) {
  if (keeps_old_state_) [[unlikely]]
    return set_keeping_old_state(key, text, deadline);
  Keyspace& keys = keyspace_for_writing(key.slot, key.db);
  HashedPointer<Entry>* const place = keys.table.place(key.hash, key.text);
  if (place != nullptr && deadline == kNoDeadline && (*place)->replace_short_text(text))
    return note_access(*place, key.db);
  set_at(keys, place, key, text, deadline);
}

[[gnu::noinline]] void KeyStore::set_keeping_old_state(const Key& key, std::string_view text, Millis deadline) {
  before_change(key);
  Keyspace& keys = keyspace_for_writing(key.slot, key.db);
  HashedPointer<Entry>* const place = keys.table.place(key.hash, key.text);
  const bool may_replace = place != nullptr && undo_ == nullptr && deadline == kNoDeadline && !is_pinned(*place);
  if (may_replace && (*place)->replace_short_text(text)) return note_access(*place, key.db);
  set_at(keys, place, key, text, deadline);
}

// For an undo log, a short string is copied and a long one is kept. Freeing a new copy later touches no cold page.
[[gnu::noinline]] bool KeyStore::prepare_replacing(const Key& key, const Entry& entry) {
  if (is_pinned(&entry)) return false;
  return undo_ == nullptr || (entry.encoding() < Encoding::raw && keep_copy(key, entry));
}

[[gnu::noinline]] void KeyStore::set_at(Keyspace& keys, HashedPointer<Entry>* place, const Key& key,
                                        std::string_view text, Millis deadline) {
  if (reshaper_.compresses_new() && (place == nullptr || reshaper_.compresses_successor(**place))) {
    if (Entry* const compressed = reshaper_.make_compressed(key, text, deadline)) return install(key, compressed);
  }
  const bool in_place = place != nullptr && (*place)->type() == ValueType::string &&
                        (!keeps_old_state_ || prepare_replacing(key, **place));
  if (!in_place) return install(key, Entry::make_string(key.text, text, deadline));
  Change change(*this, key, keys);
  change.forget(*place);
  *place = Entry::with_text(*place, text, deadline);
  note_access(*place, key.db);
  change.learn(*place);
}

void KeyStore::put(const Key& key, ValueType type, Value value, Millis deadline) {
  before_change(key);
  install(key, Entry::make_value(key.text, type, value, deadline));
}

void KeyStore::set_deadline(const Key& key, Millis deadline) {
  before_change(key);
  Keyspace& keys = keyspace_for_writing(key.slot, key.db);
  HashedPointer<Entry>* const place = keys.table.place(key.hash, key.text);
  ASSERT(place != nullptr, "a key that is there");
  if (undo_ != nullptr) add_step(Undo::Step::Kind::deadline, key).number = (*place)->deadline();
  Change change(*this, key, keys);
  change.forget(*place);
  *place = moved(*place, Entry::with_deadline(*place, deadline));
  change.learn(*place);
}

void KeyStore::set_protected(const Key& key, bool is) {
  Entry* const entry = find(key);
  ASSERT(entry != nullptr, "a key that is there");
  if (entry->is_protected() == is) return;
  before_change(key);
  if (undo_ != nullptr) add_step(Undo::Step::Kind::unprotect, key);
  Change change(*this, key, keyspace_for_writing(key.slot, key.db));
  change.forget(entry);
  entry->set_protected(is);
  change.learn(entry);
}

void KeyStore::overwrite(const Key& key, size_t offset, std::string_view text) {
  if (snapshots_ != nullptr) [[unlikely]]
    snapshots_->before_value_change(key, {kStringWrite, text, offset});
  Keyspace& keys = keyspace_for_writing(key.slot, key.db);
  HashedPointer<Entry>* const place = keys.table.place(key.hash, key.text);
  ASSERT(place != nullptr, "a key that is there");
  if (undo_ != nullptr && !keep_copy(key, **place)) {
    TextScratch scratch;
    const std::string_view old = (*place)->text(scratch);
    const size_t from = std::min(offset, old.size());
    Undo::Step& step = add_step(Undo::Step::Kind::write_back, key, std::string(old.substr(from, text.size())));
    step.number = static_cast<int64_t>(old.size());
    step.offset = from;
  }
  Change change(*this, key, keys);
  change.forget(*place);
  *place = moved(*place, Entry::with_overwritten(*place, offset, text));
  note_access(*place, key.db);
  change.learn(*place);
}

Status KeyStore::change(const Key& key, OpCode code, std::string_view payload) {
  if (snapshots_ != nullptr) [[unlikely]]
    snapshots_->before_value_change(key, {code, payload});
  return change_value(key, code, payload, nullptr);
}

Status KeyStore::change_value(const Key& key, OpCode code, std::string_view payload, RemovedElements* returning) {
  Keyspace& keys = keyspace_for_writing(key.slot, key.db);
  HashedPointer<Entry>* const place = keys.table.place(key.hash, key.text);
  ASSERT(place != nullptr && (returning != nullptr || is_op_of((*place)->type(), code)),
         "a value of this type is there");
  if ((*place)->has_compressed_elements()) reshaper_.expand_elements(key, **place);
  const TypeOps& type = type_ops((*place)->type());
  std::string inverse;
  const bool inverts = undo_ != nullptr && !keep_copy(key, **place);
  LongOps long_inverse;
  KeyOps inverse_ops(inverse, key.db, key.text, &long_inverse);

  Change change(*this, key, keys);
  Entry* entry = *place;
  const Millis due_before = entry->next_deadline();
  const bool had_expiring_elements = entry->has_expiring_elements();
  Value value = entry->value();
  const uint64_t bytes_before = type.bytes(value);
  if (returning != nullptr) returning->put_back(context_, value);
  Status status =
      returning != nullptr ? Status() : type.run(context_, value, code, payload, inverts ? &inverse_ops : nullptr);
  entry->set_value(value);
  change.resize(entry, type.bytes(value) - bytes_before);
  note_access(entry, key.db);
  if (inverts) {
    const auto shrunk = static_cast<int64_t>(bytes_before - type.bytes(value));
    add_inverse(key, std::move(inverse), long_inverse, shrunk);
  }
  if (type.next_deadline == nullptr) return status;

  // An entry that is not timed yet is counted below, when it is learned again.
  change.recount_expiring_elements(had_expiring_elements, entry->has_expiring_elements());
  const Millis due_after = std::min(entry->deadline(), type.next_deadline(value));
  if (due_after == due_before) return status;
  if (!entry->timed()) {
    change.forget(entry);
    *place = moved(entry, Entry::made_timed(entry));
    change.learn(*place);
  }
  change.move_deadline(due_before, due_after);
  return status;
}

Entry* KeyStore::extract(const Key& key) {
  Entry* old = find(key);
  ASSERT(old != nullptr, "a key that is there");
  Keyspace& keys = keyspace_for_writing(key.slot, key.db);
  Change change(*this, key, keys);
  change.forget(old);
  keys.table.extract(key.hash, old);
  return old;
}

void KeyStore::remove(const Key& key) {
  before_change(key);
  Entry* const old = extract(key);
  undo_ != nullptr ? keep(key, old) : garbage_.add(old);
  release_if_empty(key.slot, key.db);
}

std::string_view KeyStore::unstage(const Key& note) {
  ASSERT(undo_ == nullptr, "only committed changes are staged");
  Entry* const entry = extract(note);
  TextScratch scratch;
  const std::string_view text = entry->text(scratch);
  const auto owner = std::make_shared<OfferedEntry>(entry, text);
  unstaged_.clear();
  unstaged_.assign(text);  // copies a short text, and keeps the owner of a long one
  return unstaged_;
}

void KeyStore::rename(const Key& from, const Key& to) {
  ASSERT(from.slot == to.slot, "a slot is the unit of ordering");
  before_change(from);
  before_change(to);
  if (find(to) != nullptr) remove(to);
  Entry* entry = find(from);
  ASSERT(entry != nullptr, "a key that is there");
  if (undo_ != nullptr) add_step(Undo::Step::Kind::rename, to, std::string(from.text)).number = from.db;
  {
    Keyspace& keys = keyspace_for_writing(from.slot, from.db);
    Change change(*this, from, keys);
    change.forget(entry);
    keys.table.extract(from.hash, entry);
  }
  entry = moved(entry, Entry::with_key(entry, to.text));
  note_access(entry, to.db);
  insert(to, entry);
  if (holds_traces(from.db) || holds_traces(to.db)) release_if_empty(from.slot, from.db);
}

void KeyStore::copy(const Key& from, const Key& to) {
  ASSERT(from.slot == to.slot, "a slot is the unit of ordering");
  before_change(to);
  const Entry* source = find(from);
  ASSERT(source != nullptr, "a key that is there");
  constexpr uint64_t kClonedBytesPerNano = 2;
  count_combination(source->memory_bytes() / kClonedBytesPerNano);
  // The result must not depend on the old target, which a learner may lack [protected-keys].
  if (const Entry* old = find(to); old != nullptr && old->is_protected()) remove(to);
  install(to, Entry::make_copy(context_, to.text, *source));
}

void KeyStore::clear(Slot slot, uint8_t db) {
  Keyspace* keys = keyspace(slot, db);
  if (keys == nullptr) return;
  if (snapshots_ != nullptr) snapshots_->before_database_change(slot, db);
  const Key place{{}, 0, slot, db};
  Change change(*this, place, *keys);
  if (db == kNotesDatabase) ++note_changes_;
  if (db < kDatabaseCount) slot_sums_.forget();
  const uint64_t bytes = keys->entry_bytes + keys->table.memory_bytes();
  protected_ -= keys->protected_keys;
  if (undo_ != nullptr && keys->table.size() > 0) {
    Undo::Step& step = add_step(Undo::Step::Kind::fill, place);
    step.keyspace = std::make_unique<Keyspace>(context_.hash_seed);
    keys->move_to(*step.keyspace);
    if (snapshots_ != nullptr) snapshots_->on_swapped(slot, *keys, *step.keyspace);
    garbage_.count_kept(bytes);
    return recount_kept(slot, db);
  }
  if (snapshots_ != nullptr) snapshots_->take_if_unread(slot, *keys);
  keys->deadlines.clear();
  keys->expiring = 0;
  keys->with_expiring_elements = 0;
  keys->protected_keys = {};
  const bool may_have_pins = snapshots_ != nullptr && keys->table.size() > 0;
  if (may_have_pins || keys->table.size() > kFreedAtOnceMax || keys->entry_bytes > kBytesFreedAtOnceMax) {
    garbage_.add(keys->table, context_.hash_seed, bytes);
  } else {
    keys->table.clear();
  }
  keys->entry_bytes = 0;
  recount_kept(slot, db);
}

void KeyStore::clear(Slot slot) {
  auto& keys = slots_[slot];
  if (keys == nullptr) return;
  for (uint8_t db = 0; db < kDatabaseCount; ++db) clear(slot, db);
  for (uint8_t db = kDatabaseCount; db < kKeyspaceCount; ++db) {
    if (const Keyspace* staying = keyspace(slot, db); staying != nullptr && staying->table.size() > 0) return;
  }
  for (const uint8_t db : {kFallbackDatabase, kArrivalDatabase}) {
    if (keyspace(slot, db) != nullptr) release_if_empty(slot, db);
  }
  if (keys->others != nullptr) {
    for (const auto& other : *keys->others) {
      if (other != nullptr) memory_bytes_ -= sizeof(Keyspace) + other->memory_bytes();
    }
    memory_bytes_ -= sizeof(OtherKeyspaces);
  }
  keys.reset();
}

void KeyStore::swap_databases(Slot slot, uint8_t first, uint8_t second) {
  if (snapshots_ != nullptr) {
    for (const uint8_t db : {first, second}) snapshots_->before_database_change(slot, db);
  }
  Keyspace& one = keyspace_for_writing(slot, first);
  Keyspace& other = keyspace_for_writing(slot, second);
  const uint64_t before = one.memory_bytes() + other.memory_bytes();
  Keyspace between(context_.hash_seed);
  slot_sums_.forget();
  one.move_to(between);
  other.move_to(one);
  between.move_to(other);
  if (snapshots_ != nullptr) snapshots_->on_swapped(slot, one, other);
  memory_bytes_ += one.memory_bytes() + other.memory_bytes() - before;
  for (const uint8_t db : {first, second}) {
    recount_kept(slot, db);
    release_if_empty(slot, db);
  }
  if (undo_ != nullptr) add_step(Undo::Step::Kind::swap, {{}, 0, slot, first}).number = second;
}

bool KeyStore::free_some(size_t elements_max) {
  unstaged_.clear();
  return garbage_.free_some(elements_max);
}

}  // namespace chainring::engine
