// All keys of a process: a table and an index of deadlines for each slot and each database in use, and sums over all of
// them. It knows no clock and no replies, and never decides whether a key has expired. Commands change it through
// engine/call.h, ops through engine/change/apply.h.
//
// Thread-safety: none. Ownership: of all entries. An Entry pointer is good until its key is next changed, compressed,
// expanded or repacked; a change of a value's elements leaves it good unless something of the value begins to expire.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/shared_bytes.h"
#include "base/world/cluster_version.h"
#include "engine/copying_cursor.h"
#include "engine/keyspace/deadline_index.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/garbage.h"
#include "engine/keyspace/kept_keys.h"
#include "engine/keyspace/key_uses.h"
#include "engine/keyspace/reshaper.h"
#include "engine/keyspace/slot_minimum.h"
#include "engine/keyspace/slot_sums.h"
#include "engine/keyspace/undo.h"
#include "engine/ops.h"
#include "engine/table/hash_table.h"
#include "engine/table/key_place.h"
#include "engine/usage_observer.h"
#include "engine/value.h"

namespace chainring::engine {

// A key with its hash and its place, computed once.
struct Key {
  std::string_view text;
  uint64_t hash;
  Slot slot;
  uint8_t db;
};

using Table = HashTable<Entry>;

// What MEMORY USAGE reports: the entry with its value, and its place in a bucket.
[[nodiscard]] inline uint64_t memory_usage_of(const Entry& entry) {
  return entry.memory_bytes() + sizeof(Entry*) + sizeof(uint8_t);
}

// The keys of one slot in one database.
struct Keyspace {
  explicit Keyspace(uint64_t seed) : table(seed) {}
  [[nodiscard]] uint64_t memory_bytes() const { return entry_bytes + table.memory_bytes() + deadlines.memory_bytes(); }
  // REQUIRES: `empty` is, and has the same seed.
  void move_to(Keyspace& empty);

  Table table;
  DeadlineIndex deadlines;  // of keys, and of elements that expire
  uint64_t entry_bytes = 0;
  uint32_t expiring = 0;                // keys with a deadline
  uint32_t with_expiring_elements = 0;  // keys of which an element has a deadline
  ProtectedKeys protected_keys;
};

class KeyStore {
 public:
  explicit KeyStore(uint64_t hash_seed);
  ~KeyStore();
  KeyStore(const KeyStore&) = delete;
  KeyStore& operator=(const KeyStore&) = delete;

  [[nodiscard]] const ValueContext& context() const { return context_; }
  // Bounds for values that change from now on.
  void set_limits(const EncodingLimits& limits) { context_.limits = limits; }
  void follow(const ClusterVersion& version) { version_ = &version; }
  [[nodiscard]] const ClusterVersion& version() const { return *version_; }

  [[nodiscard]] uint64_t hash_of(std::string_view text) const { return hash_key(text, context_.hash_seed); }
  // REQUIRES: db < kDatabaseCount.
  [[nodiscard]] Key key(std::string_view text, uint8_t db) const;
  // The same when the slot is known.
  [[nodiscard]] Key key_in(Slot slot, std::string_view text, uint8_t db) const {
    return {text, hash_of(text), slot, db};
  }

  // The memory of the largest entry with a string that this store has ever had.
  [[nodiscard]] uint64_t largest_string_bytes() const { return largest_string_bytes_; }

  [[nodiscard]] Entry* find(const Key& key) const;
  [[nodiscard]] const Entry* find_by_hash(const KeyPlace& key) const;
  // These load keys with their values, and elements of one value, so that the waits for memory overlap. REQUIRES:
  // kLookedAheadMax at most.
  void look_ahead(std::span<const KeyPlace> keys) const;
  void look_ahead(const KeyPlace& key, std::span<const std::string_view> elements) const;

  // Makes `text` the key's value, whatever it was; kNoDeadline for none.
  void set(const Key& key, std::string_view text, Millis deadline);
  // The same with a value that has elements; takes it.
  void put(const Key& key, ValueType type, Value value, Millis deadline);
  // REQUIRES of these: the key is there.
  void set_deadline(const Key& key, Millis deadline);
  void set_protected(const Key& key, bool is);                           // REQUIRES: `is` while changes are recorded
  void overwrite(const Key& key, size_t offset, std::string_view text);  // Entry::with_overwritten
  // One of the type's own ops: TypeOps::run. REQUIRES: is_op_of() the value's type, which is no string.
  [[nodiscard]] Status change(const Key& key, OpCode code, std::string_view payload);
  void remove(const Key& key);
  // Removes a note and returns its text, which values can share. unstaged() returns the same text, for those who handle
  // the record after it was applied. Lifetime: until the next call of unstage() or free_some(). REQUIRES: no changes
  // are recorded.
  std::string_view unstage(const Key& note);
  [[nodiscard]] std::string_view unstaged() const { return unstaged_; }
  // `to` gets the value and the deadline of `from`, which goes. REQUIRES: another key of the same slot.
  void rename(const Key& from, const Key& to);
  void copy(const Key& from, const Key& to);

  // The keys are gone at once. When there are many, free_some() frees their memory later; the same for values with many
  // elements.
  void clear(Slot slot);  // notes, guests and traces stay
  void clear(Slot slot, uint8_t db);
  // Each database gets the keys of the other, in O(1). REQUIRES: they are different.
  void swap_databases(Slot slot, uint8_t first, uint8_t second);
  // Frees the memory of about `elements_max` keys and elements that are gone. Returns whether there are more.
  bool free_some(size_t elements_max);
  // Takes a value that is no key's, and frees it so.
  void free_later(ValueType type, Value value) { garbage_.add(Entry::make_value({}, type, value, kNoDeadline)); }

  // From now on changes are added to `undo`, which the caller owns; nullptr: no more. See engine/keyspace/undo.h.
  void record(Undo* undo) {
    undo_ = undo;
    keeps_old_state_ = undo != nullptr || snapshots_ != nullptr;
  }
  [[nodiscard]] Undo* recording() const { return undo_; }
  // Undoes the changes, the latest first, and empties `undo`. REQUIRES: their slots have not been changed otherwise.
  void roll_back(Undo& undo) { roll_back_some(undo, SIZE_MAX); }
  // The changes stay.
  void forget(Undo& undo) { forget_some(undo, SIZE_MAX); }
  // In parts, as Database describes them.
  bool roll_back_some(Undo& undo, size_t steps);
  bool forget_some(Undo& undo, size_t steps);
  void forget_guests(Undo& undo);

  // The cut number of the changes from now on (engine/snapshot/snapshot.h). An undo log may lower it: see Undo::cut().
  void set_cut(uint64_t cut) { cut_ = cut; }
  [[nodiscard]] uint64_t cut() const { return cut_; }
  // Whether a snapshot with a higher number exists.
  [[nodiscard]] bool has_snapshot_after(uint64_t cut) const;

  [[nodiscard]] Reshaper& reshaper() { return reshaper_; }
  [[nodiscard]] const Reshaper& reshaper() const { return reshaper_; }
  [[nodiscard]] Observation& observation() { return observation_; }
  [[nodiscard]] KeyUses& uses() { return uses_; }
  [[nodiscard]] const KeyUses& uses() const { return uses_; }
  void note_access(Entry* entry, uint8_t db) {
    uses_.ranks() && kept_ != nullptr ? note_access_beside_kept(*entry, db) : uses_.note(*entry, all_.keys);
  }
  // The same for a use that makes no op, so that other members hear of it only by a hint [read-hints].
  void note_read(Entry& entry, const KeyPlace& key, bool at_head) {
    if (!uses_.try_note_read(entry)) note_telling_read(entry, key, at_head);
  }
  // The number of keys among which this one is ranked; 0 if it is kept, or nothing is ranked.
  [[nodiscard]] uint64_t ranked_keys_beside(const Entry& entry, uint8_t db) const {
    if (!uses_.ranks() || is_kept(db, entry.key())) return 0;
    return all_.keys - kept().keys;
  }

  // The keys outside the scope are kept from now on [kept-keys]. KeptKeys::work() counts those that exist already.
  void set_eviction_scope(const EvictionScope& scope);
  // nullptr while the scope has all keys. Lifetime: until the scope changes.
  [[nodiscard]] KeptKeys* kept_keys() const { return kept_.get(); }
  [[nodiscard]] const KeptSums& kept() const { return kept_ == nullptr ? kNothingKept : kept_->all(); }
  [[nodiscard]] bool is_kept(uint8_t db, std::string_view key) const {
    return kept_ != nullptr && kept_->is_kept(db, key);
  }
  [[nodiscard]] bool is_counting_kept() const { return kept_ != nullptr && kept_->is_counting(); }

  // It may be nullptr when the slot has no key in this database. Lifetime: until its last key is removed.
  [[nodiscard]] Keyspace* keyspace(Slot slot, uint8_t db) const {
    SlotKeys* keys = slots_[slot].get();
    if (keys == nullptr) return nullptr;
    if (db == 0) return &keys->first;
    return keys->others == nullptr ? nullptr : (*keys->others)[db - 1].get();
  }
  [[nodiscard]] const SlotMinimum& earliest() const { return earliest_; }
  [[nodiscard]] Entry* first_deadline(Slot slot, uint8_t& db) const;
  // It leaves out the slots' own structures, which take at most 2 MiB whatever is stored.
  [[nodiscard]] uint64_t memory_bytes() const {
    return memory_bytes_ + garbage_.bytes() + uses_.memory_bytes() + reshaper_.memory_bytes();
  }

  // The part of memory_bytes() that notes, guests and the traces of moved keys take.
  [[nodiscard]] uint64_t in_flight_bytes() const { return in_flight_bytes_; }
  // The part of that in one keyspace of all slots. REQUIRES: holds_traces(db).
  [[nodiscard]] uint64_t trace_bytes(uint8_t db) const { return trace_bytes_[db - kFallbackDatabase]; }

  // These count the keys of the clients' databases, without notes and guests.
  struct Counts {
    uint32_t keys = 0;
    uint32_t expiring = 0;  // keys with a deadline
  };
  [[nodiscard]] const Counts& counts(Slot slot) const { return counts_[slot]; }
  [[nodiscard]] SlotSums& slot_sums() { return slot_sums_; }
  [[nodiscard]] uint64_t keys() const { return all_.keys; }
  [[nodiscard]] uint64_t expiring_keys() const { return all_.expiring; }
  // Kept keys need no protection, so they are left out.
  [[nodiscard]] ProtectedKeys protected_keys() const {
    ProtectedKeys sum = protected_;
    sum -= kept().protected_keys;
    return sum;
  }
  // Whether eviction passes over all protected keys now [protected-keys]. Otherwise Protection decides.
  [[nodiscard]] bool spares_protected() const {
    return protected_keys().bytes <= uses_.protected_bytes_max() || is_counting_kept();
  }
  // Grows with each change of a note, in whatever slot.
  [[nodiscard]] uint64_t note_changes() const { return note_changes_; }
  // The estimated time of all combinations so far, which the size of their ops does not show [combined-everywhere].
  // A clone counts as a combination of one source.
  [[nodiscard]] uint64_t combined_nanos() const { return combined_nanos_; }
  void count_combination(uint64_t nanos) { combined_nanos_ += nanos; }
  // What memory_bytes() counts of keys and elements that are gone.
  [[nodiscard]] uint64_t garbage_bytes() const { return garbage_.bytes(); }
  [[nodiscard]] uint64_t freeable_bytes() const { return garbage_.queued_bytes(); }

 private:
  using OtherKeyspaces = std::array<std::unique_ptr<Keyspace>, kKeyspaceCount - 1>;  // made on first use
  struct SlotKeys {
    explicit SlotKeys(uint64_t seed) : first(seed) {}
    Keyspace first;                          // database 0
    std::unique_ptr<OtherKeyspaces> others;  // the same
  };
  friend class Reshaper;
  friend class Snapshots;
  class Change;  // engine/keyspace/keyspace_change.h

  [[nodiscard]] Keyspace& keyspace_for_writing(Slot slot, uint8_t db);
  void set_snapshots(std::unique_ptr<Snapshots> snapshots);
  // These two tell the snapshots, if there are any. The second one returns `to`.
  void before_change(const Key& key);
  Entry* moved(const Entry* from, Entry* to);
  [[nodiscard]] bool is_pinned(const Entry* entry) const;
  // Whether a string may be replaced in its entry. If so, an undo log has got a copy.
  [[nodiscard]] bool prepare_replacing(const Key& key, const Entry& entry);
  void set_keeping_old_state(const Key& key, std::string_view text, Millis deadline);
  void set_at(Keyspace& keys, HashedPointer<Entry>* place, const Key& key, std::string_view text, Millis deadline);
  [[nodiscard, gnu::noinline]] Keyspace& make_keyspace(Slot slot, uint8_t db);
  void release_if_empty(Slot slot, uint8_t db);  // REQUIRES: the keyspace exists
  void install(const Key& key, Entry* entry);    // whatever the key held
  void insert(const Key& key, Entry* entry);
  void update_earliest(Slot slot);
  // A decrease is a difference that has wrapped around. REQUIRES: db >= kDatabaseCount.
  void count_in_flight(uint8_t db, uint64_t more_bytes) {
    in_flight_bytes_ += more_bytes;
    if (holds_traces(db)) trace_bytes_[db - kFallbackDatabase] += more_bytes;
  }
  void note_first_access(const Key& key, Entry& entry);
  void note_access_beside_kept(Entry& entry, uint8_t db);
  void note_telling_read(Entry& entry, KeyPlace key, bool at_head);
  void recount_kept(Slot slot, uint8_t db) {
    if (kept_ != nullptr) kept_->recount(slot, db);
  }
  // Adds a step that makes `kept` the key's entry again, and counts its memory.
  void keep(const Key& key, Entry* kept);
  // Whether a copy of the entry is kept, so that the change that follows needs no other step.
  [[nodiscard]] bool keep_copy(const Key& key, const Entry& entry);
  Undo::Step& add_step(Undo::Step::Kind kind, const Key& key, std::string text = {});
  // `shrunk` is the number of bytes by which the op has made the value smaller.
  void add_inverse(const Key& key, std::string ops, LongOps& long_ops, int64_t shrunk);
  [[nodiscard]] Entry* extract(const Key& key);  // the caller owns the entry
  // With `returning`, these elements are put back, and the op is ignored.
  Status change_value(const Key& key, OpCode code, std::string_view payload, RemovedElements* returning);
  void forget_step(Undo::Step& step);
  void undo_step(Undo::Step& step);
  void undo_change(Undo::Step& step, const Key& key);

  ValueContext context_;
  const ClusterVersion* version_ = &kOwnVersion;
  std::vector<std::unique_ptr<SlotKeys>> slots_;
  // Each has only an empty keyspace of notes. Their memory counts again when a slot takes them.
  std::vector<std::unique_ptr<OtherKeyspaces>> spare_for_notes_;
  std::vector<Counts> counts_;  // by slot, in one array, so that sampling reads little memory
  SlotMinimum earliest_;
  uint64_t largest_string_bytes_ = 0;
  uint64_t memory_bytes_ = 0;  // without garbage_
  Garbage garbage_;
  Undo* undo_ = nullptr;
  std::unique_ptr<Snapshots> snapshots_;  // nullptr while there are none
  bool keeps_old_state_ = false;          // one of these two is set
  uint64_t cut_ = 0;
  SharedBytes unstaged_;
  struct {
    uint64_t keys = 0;
    uint64_t expiring = 0;
  } all_;
  ProtectedKeys protected_;
  std::unique_ptr<KeptKeys> kept_;
  uint64_t in_flight_bytes_ = 0;
  std::array<uint64_t, kKeyspaceCount - kFallbackDatabase> trace_bytes_{};
  uint64_t note_changes_ = 0;
  uint64_t combined_nanos_ = 0;
  Observation observation_;
  KeyUses uses_;
  Reshaper reshaper_{*this};
  SlotSums slot_sums_;
};

}  // namespace chainring::engine
