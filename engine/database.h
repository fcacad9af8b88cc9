// Database is the interface of the engine. It stores keys and executes commands on them. It has 16 numbered databases,
// as Redis does, and 16384 slots. Each combination of slot and database that is in use has its own hash table.
//
// The engine is deterministic, because the caller passes in the time and the random numbers. It does no networking and
// no replication. A write returns its changes as ops (engine/ops.h), which the caller sends to the other replicas.
//
// Thread-safety: none; only one thread may use a Database. Ownership: it owns all keys and values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "base/result.h"
#include "base/time.h"
#include "base/world/allocator.h"
#include "base/world/cluster_version.h"
#include "engine/copying_cursor.h"
#include "engine/eviction/eviction.h"
#include "engine/eviction/victim.h"
#include "engine/keyspace/slot_sums.h"
#include "engine/ops.h"
#include "engine/pacer.h"
#include "engine/table/key_place.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"
#include "protocol/slot.h"

namespace chainring::engine {

class AbsentKeys;     // engine/absent_keys.h
class Audience;       // engine/audience.h
class Catalogue;      // engine/script/catalogue.h
class ScriptHost;     // engine/script/host.h
class ScriptRuntime;  // engine/script/runtime.h

struct EncodingLimits;  // engine/value.h
class KeyStore;         // engine/keyspace/key_store.h
class TextScratch;      // engine/keyspace/entry.h

// What a command needs besides its arguments.
struct ExecContext {
  Millis now = 0;  // wall time of this execution; never less than at an earlier execution on the same slots
  // How far the clients' wall clock is ahead of `now`: locks have a time of their own.
  Millis wall_ahead = 0;
  // While an import holds expiry, no later deadline counts as passed [import-holds-expiry].
  Millis expiry_stops_at = INT64_MAX;
  Random* random = nullptr;  // not owned; RANDOMKEY
  uint8_t db = 0;
  // The slot of the command's keys by the placement rules. Without it the engine uses Redis' rule.
  std::optional<Slot> slot;
  std::optional<uint64_t> key_hash;  // Database::hash_of() the command's first argument, if the caller has it already
  // For commands of Routing::all_slots and `scan`: the slots to cover, ascending. engine/generic/cursor.h has SCAN's
  // answer at the end of these slots.
  std::span<const protocol::SlotRange> slots;
  bool scan_ends = false;  // SCAN answers 0 at the end of these slots, since no other member's slots follow
  // If it is set, KEYS and RANDOMKEY walk one page of the first slot, from this position (engine/generic/key_pages.h).
  std::optional<uint64_t> page = {};
  size_t reply_bytes_max = protocol::kReplyBytesMax;  // for MGET, KEYS and SCAN: a longer reply is an error
  // Not owned, may be null. SCAN writes here the range of slots that it has looked at, since it looks only at some of
  // `slots`.
  protocol::SlotRange* looked_at = nullptr;
  // Not owned, may be null. KEYS, SCAN and RANDOMKEY call it for each key that has expired by `now`. It returns the
  // time by which that key is judged instead, which is not later than `now`.
  const std::function<Millis(std::string_view key)>* time_of_key = nullptr;
  // PFCOUNT may keep in the value what it has computed, as Redis does. Not where the answer must change nothing.
  bool may_keep_results = false;
  // An op may make each member compute a long string [combined-everywhere]. Followers cannot take such an op.
  bool members_may_compute = false;
  Audience* audience = nullptr;  // not owned; nullptr: PUBLISH finds nobody
  uint32_t events = 0;           // of KeyspaceEvent: what the audience wants to hear. REQUIRES: 0 without an audience
  Pacer* pacer = nullptr;        // not owned; nullptr: the command runs to its end at once
  // Not owned; scratch memory of this execution alone. REQUIRES: set when there is a pacer.
  std::string* scratch = nullptr;
  // An argument that outlives the ops. An op that stores it as a string borrows it (Ops::borrow()). REQUIRES: `slot` is
  // set.
  const char* lent = nullptr;
  // Not owned; of EVAL, FCALL and the like. nullptr: nothing is loaded, and every key may be used.
  ScriptHost* scripts = nullptr;
  bool at_head = true;    // false: another member answers a read
  bool no_touch = false;  // only TOUCH and new keys count as uses [no-touch]
  // Of a script's strings and tables: room for some values of kStringBytesMax, which a script copies to change them.
  size_t script_bytes_max = size_t{2} << 30;
  // Not owned, may be null. Keys with these names are in kGuestDatabase, whatever `db` is. No op and no step of an undo
  // log names both a guest and another key. REQUIRES: `slot` is set.
  const std::set<std::string, std::less<>>* guests = nullptr;
  // Not owned. What the earlier commands of the same script have looked for in vain; nullptr outside scripts.
  AbsentKeys* found_absent = nullptr;
  bool protects = true;              // false where nothing is evicted: no key becomes protected [protected-keys]
  bool records_empty_flush = false;  // a flush or a swap leaves an op even in a slot without keys [flush-divides]
  bool carries_usage = false;        // the key that a step reads is moving to another slot [usage-travels]
  bool joins_slots = false;          // the ops of all slots take effect together, so RENAME and COPY may cross slots

  // A key or field has expired when its deadline is not later than this. Everything else goes by `now`.
  [[nodiscard]] Millis expiry_time() const { return std::min(now, expiry_stops_at); }
};

// A reply with a longer string or element is written in parts.
inline constexpr uint64_t kPacedBytes = uint64_t{8} << 20;

struct DatabaseOptions {
  uint64_t hash_seed = 0;  // the cluster's, so that SCAN positions mean the same on every member [slot-coverage]
};

// What a key holds, without a copy.
struct KeyView {
  ValueType type = ValueType::string;
  Millis deadline = INT64_MAX;  // of the key, not of its elements; INT64_MAX for none
  std::string_view text;        // of a string; else empty
  uint64_t bytes = 0;           // of memory, with the key
};

class Undo;  // engine/keyspace/undo.h

class Database {
 public:
  explicit Database(DatabaseOptions options);
  ~Database();
  // Makes the destructor free nothing. A process that is about to exit saves a second for each few million keys.
  void leave_keys_to_exit() { frees_keys_ = false; }
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  // Runs one command: writes its reply, and adds its changes to `ops` (none are added when nothing changed). The
  // changes are in the database when this returns. A key that has expired counts as absent: the command
  // removes it, and adds a drop before its own ops. Arguments longer than kStringBytesMax are refused. The ops may
  // have any length (engine/change/pieces.h). REQUIRES: the command is one that runs in the engine (runs()),
  // arity_fits(), context.db < kDatabaseCount.
  void execute(const protocol::CommandSpec& command, std::span<const std::string_view> args, const ExecContext& context,
               protocol::ReplyWriter& reply, Ops& ops);

  // Loads what commands on these keys, or records of them, are going to read. It pays for several at once. REQUIRES:
  // kLookedAheadMax at most.
  void look_ahead(std::span<const KeyPlace> keys) const;
  // The same for members of the key's set, or fields of its hash. The key may be absent, or have any type.
  void look_ahead(const KeyPlace& key, std::span<const std::string_view> elements) const;

  // From now on the changes of execute() are added to `undo`, which the caller owns, until this is called with nullptr.
  void record(Undo* undo);
  // Takes the recorded changes back, or leaves them as they are. Either empties `undo`. REQUIRES: record(nullptr) was
  // called, and nothing else has changed their slots since.
  void roll_back(Undo& undo);
  void forget(Undo& undo);
  // The same in parts, between which other slots may change. A step takes up to about a microsecond: a change of many
  // elements counts as many. They return whether more is left. REQUIRES: steps > 0.
  bool roll_back_some(Undo& undo, size_t steps);
  bool forget_some(Undo& undo, size_t steps);
  // Forgets only the changes in kGuestDatabase, in a time that does not depend on the others.
  void forget_guests(Undo& undo);

  // Whether the engine has a handler for the command.
  [[nodiscard]] static bool runs(protocol::CommandId id);

  // Whether EVALSHA finds the script: it is loaded, or EVAL told it to this database lately and no flush came after
  // that.
  [[nodiscard]] bool knows_script(std::string_view sha1, const Catalogue& loaded) const;

  // Bounds for the encodings of values that change from now on.
  void set_encoding_limits(const EncodingLimits& limits);
  // From now on, commands keep to the cluster version. `version` outlives the database.
  void follow(const ClusterVersion& version);

  // Sets the time that keys are marked with when they are used. Members that only apply records need it; execute() and
  // expire() set it themselves.
  void note_time(Millis now);

  // Applies the ops of one record for `slot`, as made by execute() on another member [ops-never-fail]. An error means
  // that they are malformed or do not fit the state. The member's copy of the slot is then wrong, and must not be used.
  [[nodiscard]] Status apply(Slot slot, std::string_view ops);

  // Removes up to `keys_max` keys of the given slots that have expired by `now`, and adds a drop for each to `ops`.
  // Returns the number of removed keys. It finds keys by their deadline, without sampling. It ends early after very
  // long keys, but removes at least one. The head of a slot calls this [head-expires]. It leaves a slot when its next
  // key is held.
  size_t expire(std::span<const protocol::SlotRange> slots, Millis now, size_t keys_max, Ops& ops,
                const HeldKeys& held = {});
  // The same for the keys with these hashes, in all databases. It ends early after very long keys or very many fields.
  void expire_keys(Slot slot, std::span<const uint64_t> key_hashes, Millis now, Ops& ops, const HeldKeys& held);
  // The earliest deadline of any key in any slot; INT64_MAX when no key has one. After DEL it may be too early.
  [[nodiscard]] Millis earliest_deadline() const;
  // The same for the keys of one slot that have these hashes, in all databases. No hashes stand for all its keys.
  [[nodiscard]] Millis earliest_deadline(Slot slot, std::span<const uint64_t> key_hashes) const;

  // How keys are evicted when memory is short (engine/eviction/eviction.h).
  void set_eviction(const EvictionSettings& settings);
  // Whether the policy could evict any key of any slot. It may be true in vain while kept keys are being counted.
  [[nodiscard]] bool has_evictable_keys() const;
  [[nodiscard]] ProtectedKeys protected_keys() const;
  // Whether eviction spares all protected keys that are as small as locks [locks-outlast-values]. It may draw a sample.
  [[nodiscard]] bool spares_small_protected_keys() const;
  // Finds some of the coldest keys of these slots, enough for about `bytes` if a short search can. There are none only
  // if the policy spares all keys there, or if nearly all are protected or held. It changes no key, and also works in
  // slots with a suspended command.
  [[nodiscard]] Victims find_victims(std::span<const protocol::SlotRange> slots, uint64_t bytes, Random& random,
                                     const HeldKeys& held = {}) const;
  // Removes the key, adds a drop to `ops`, and returns the key's bytes. Returns 0 and does nothing if the key is gone
  // or has been used since it was found. The head of the slot calls this [heads-evict].
  uint64_t evict(const Victim& victim, Ops& ops);
  // Sizes the history of evicted keys for the head of these slots.
  void fit_history(std::span<const protocol::SlotRange> headed);

  // A full cache compresses values that are seldom used. Nothing changes for clients and other members, so that each
  // member does it for itself. This sets whether the strings of new keys are compressed at once, and whether those that
  // are read often are expanded: without compress() that makes the memory grow.
  // With `loads`, apply() compresses all values that it creates [loads-compressed].
  void set_compression(bool compresses_new, bool expands, bool loads = false);
  // Compresses what it can of about `keys_max` random keys of the slots, whatever the policy says of them. It ends
  // early after some tenths of a millisecond. Views of their texts end.
  struct Compressed {
    uint64_t keys = 0;   // that it has looked at
    uint64_t bytes = 0;  // of these keys
    uint64_t saved_bytes = 0;
  };
  Compressed compress(std::span<const protocol::SlotRange> slots, size_t keys_max, Random& random,
                      const HeldKeys& held = {});
  // Moves about `keys_max` entries of the slot out of sparse pages, from the cursor on, and returns their number. The
  // slot is done when cursor.db is kDatabaseCount. REQUIRES: no command is suspended in the slot, and all keys whose
  // changes can be undone are held.
  size_t repack(Slot slot, CopyCursor& cursor, size_t keys_max, Allocator& allocator, const HeldKeys& held = {});

  // These keys were read at another member, before kGrowthVersion [read-hints].
  // Keys that are gone are ignored, and so is KeyPlace::db.
  void note_uses(std::span<const KeyPlace> keys);
  // Marks one key as used, like a command that reads it. REQUIRES: the key is there.
  void note_use(Slot slot, std::string_view key, uint8_t db);
  // How much of memory_bytes() free_some() will free.
  [[nodiscard]] uint64_t garbage_bytes() const;
  // The part of that which it can free now. The rest comes back if a command in flight is rolled back.
  [[nodiscard]] uint64_t freeable_bytes() const;

  // memory_bytes() without garbage, and without notes, guests and the traces of moved keys.
  [[nodiscard]] uint64_t settled_bytes() const;

  // Grows with each change of what slots have in kNotesDatabase.
  [[nodiscard]] uint64_t note_changes() const;

  // For copying a slot to another member while it is written to; see engine/change/copying.h.
  [[nodiscard]] uint32_t copy_out(Slot slot, CopyCursor& cursor, size_t bytes_max, std::string& ops) const;
  void copy_ops(Slot slot, CopyCursor& cursor, std::string_view ops, std::string& out) const;

  // Deletes all keys of the slot, in all databases, without ops: the slot has left this member.
  void clear_slot(Slot slot);
  // Frees the memory of about `keys_max` keys of cleared slots and databases. Clearing leaves this to later turns, so
  // that no request waits for it. Returns whether there are more. memory_bytes() counts them until then.
  bool free_some(size_t keys_max);

  // The key's hash with the cluster's seed, by which members compare keys (engine/table/hash_table.h).
  [[nodiscard]] uint64_t hash_of(std::string_view key) const;
  // When the key or the first of its elements expires; INT64_MAX for never, and for a key that is not there. REQUIRES:
  // db < kKeyspaceCount.
  [[nodiscard]] Millis deadline_of(Slot slot, std::string_view key, uint8_t db) const;
  // The first time after `now` at which the key or one of its elements expires; INT64_MAX for never, and for a key that
  // is absent at `now`. It is now + 1 while the key still stores an expired element. REQUIRES: db < kKeyspaceCount.
  [[nodiscard]] Millis next_expiry(Slot slot, std::string_view key, uint8_t db, Millis now) const;
  // What the key holds, also when it has expired; nullopt: the key is not there. It is no use of the key. Lifetime of
  // the text: until the key is next changed, and that of `scratch`. REQUIRES: db < kKeyspaceCount.
  [[nodiscard]] std::optional<KeyView> view(Slot slot, std::string_view key, uint8_t db, TextScratch& scratch) const;
  [[nodiscard]] uint64_t slot_bytes(Slot slot, uint8_t db) const;  // of its keys and values
  // No string of the slot is longer than this. It takes no search.
  [[nodiscard]] uint64_t string_bytes_max(Slot slot, uint8_t db) const;
  // The memory that the key would take without compression; 0 if it is not there.
  [[nodiscard]] uint64_t plain_bytes(Slot slot, std::string_view key, uint8_t db) const;
  // Whether the key holds a string whose reply is better written in parts. Usually that needs no search.
  [[nodiscard]] bool is_long_string(Slot slot, std::string_view key, uint8_t db) const;
  // Whether the key is absent, or has so small a value that reading all of it needs no pacer. REQUIRES: key.hash is
  // hash_of(name).
  [[nodiscard]] bool is_small(const KeyPlace& key, std::string_view name) const;
  // Whether a value of the slot may have an element so long that any command on it should run with a pacer.
  [[nodiscard]] bool may_have_long_elements(Slot slot, uint8_t db) const;
  // The payload of the staged op in the ops that were applied last. Lifetime: until the next apply() or free_some().
  [[nodiscard]] std::string_view unstaged() const;
  // How many elements the key has, also when it has expired; 0 when it is not there, or has another type.
  [[nodiscard]] uint64_t elements_of(Slot slot, std::string_view key, uint8_t db, ValueType type) const;
  // When the pending entry was delivered that XREADGROUP with CLAIM would look at first; 0 if it was released. nullopt
  // when there is no such stream, group or entry.
  [[nodiscard]] std::optional<Millis> idle_since(Slot slot, std::string_view key, uint8_t db,
                                                 std::string_view group) const;
  // Appends ops that make the key anew, with its deadline and all elements. REQUIRES: the key is there.
  void copy_key(Slot slot, std::string_view key, uint8_t db, std::string& ops) const;
  // The same in pieces: appends the next one, of about `bytes` and 2 ms of applying at most. `part` begins empty, and
  // part.place.end tells the end. A long element is not cut: its op goes to `long_ops`. REQUIRES: the key is there, and
  // does not change between the pieces.
  void copy_piece(Slot slot, std::string_view key, uint8_t db, CopyCursor::Part& part, size_t bytes, std::string& ops,
                  LongOps& long_ops) const;
  // Appends the op that keeps the key's rank for eviction, if the policy has one [usage-travels]. It belongs after the
  // last piece. REQUIRES: the key is there.
  void copy_usage(Slot slot, std::string_view key, uint8_t db, std::string& ops) const;
  // Up to `keys_max` keys of a slot, in the order of their hashes. Lifetime: until the slot is next changed.
  // REQUIRES: slot < kSlotCount, db < kKeyspaceCount.
  [[nodiscard]] std::vector<std::string_view> keys_in(Slot slot, uint8_t db, size_t keys_max) const;
  // Calls visit(name, text) for each note of the slot, in no particular order. REQUIRES: `visit` changes no note.
  using NoteVisitor = std::function<void(std::string_view, std::string_view)>;
  void for_each_note(Slot slot, const NoteVisitor& visit) const;

  // Calls `visit` for keys of the slot, in all databases, from the cursor on, until about `keys_max` were visited or
  // the cursor is at the end. Every key that exists during the whole walk is visited. Returns the number of visited
  // keys. REQUIRES: slot < kSlotCount, !cursor.at_end().
  size_t walk(Slot slot, CopyCursor& cursor, size_t keys_max, const std::function<void(std::string_view)>& visit) const;

  // The first of these slots that together have up to `keys_max` keys in the database, but at least one slot: as many
  // as can be walked over in one turn. REQUIRES: the slots ascend, db < kDatabaseCount.
  [[nodiscard]] std::vector<protocol::SlotRange> first_slots(std::span<const protocol::SlotRange> slots, uint8_t db,
                                                             size_t keys_max) const;
  [[nodiscard]] KeyCounts counts(std::span<const protocol::SlotRange> slots, uint8_t db) const;
  // The same for each database. It visits the slots only if they differ from those of the last call, or after a flush
  // or a swap. REQUIRES: the slots are below kSlotCount.
  [[nodiscard]] SlotSums::OfDatabases running_counts(std::span<const protocol::SlotRange> slots) const;
  [[nodiscard]] KeyCounts counts() const;  // of all slots and databases, in O(1), without subexpiry
  // How long the keys with a deadline have left on average: exact for a thousand of them, else from a sample. 0 for
  // none.
  [[nodiscard]] Millis mean_ttl(std::span<const protocol::SlotRange> slots, uint8_t db, Millis now) const;
  [[nodiscard]] uint64_t memory_bytes() const;  // of keys, values and tables, by our own count
  // A digest of all keys, values, types and deadlines of the slot. It does not depend on the order of insertion.
  [[nodiscard]] uint64_t digest(Slot slot) const;

  // Statistics for INFO, since construction or the last reset.
  struct Statistics {
    uint64_t hits = 0;
    uint64_t misses = 0;
    uint64_t expired = 0;
    uint64_t expired_elements = 0;  // fields of hashes that were removed because of their own deadlines
    uint64_t evicted = 0;
    // SET NX with a TTL was refused although the key holds that very value, which looks like a random token. That is
    // what a Redlock client does that takes one cluster for several servers.
    uint64_t repeated_acquires = 0;
  };
  [[nodiscard]] const Statistics& statistics() const;
  void reset_statistics();
  void take_back_lookups(uint64_t hits, uint64_t misses);  // sets these two counts to their earlier values
  [[nodiscard]] uint64_t strings_compressed() const;       // since construction
  // For INFO: the scripts that were run lately, and the memory of Lua, which memory_bytes() does not count.
  struct ScriptFigures {
    uint64_t scripts = 0;
    uint64_t bytes = 0;
  };
  [[nodiscard]] ScriptFigures script_figures() const;
  // The memory of Lua in the scripts that run or are suspended now.
  [[nodiscard]] uint64_t script_bytes_in_use() const;

  // For code that reads or makes whole slots (engine/rdb/slot_file.h), and for a UsageObserver.
  [[nodiscard]] KeyStore& store();

 private:
  struct State;
  std::unique_ptr<State> state_;
  bool frees_keys_ = true;
};

}  // namespace chainring::engine
