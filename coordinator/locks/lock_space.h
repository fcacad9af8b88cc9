// The lock keyspace: a database replicated by Raft whose keys are locks, with owners, fencing tokens and a time of its
// own [lock-time, token-counter, deterministic-apply].
//
// A key is a lock while it exists, and its value is its owner. A grant is a change from absent to present or a change
// of the owner. Each grant takes the next token; all other changes keep the token. A lock may have elements instead of
// an owner (a hash, a set ...). Changes of elements keep the token as well. Value, type and deadline are in the engine
// alone; a Lock has what the engine does not know.
//
// A lock may still exist for a moment after its deadline, when very many expire at once. It counts as free then.
//
// Deterministic: the same entries give the same state on every coordinator. Thread-safety: none; one owner. Ownership:
// owns keys and values.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "coordinator/locks/lock_changes.h"
#include "coordinator/locks/lock_commands.h"
#include "coordinator/locks/lock_table.h"
#include "engine/database.h"

namespace chainring::coordinator {

inline constexpr uint64_t kLockBytesMax = uint64_t{512} << 20;  // of all locks
inline constexpr uint64_t kLockOverheadBytes = 48;              // of one, beside its key and value
inline constexpr size_t kAddressBytesMax = 64;                  // of a client
// Further locks do not keep the address of their client, so that addresses cannot make a snapshot too large.
inline constexpr uint64_t kAddressedLocksMax = 1'000'000;
inline constexpr size_t kExpiredPerEntryMax = 2'000;  // approximately: all locks of one millisecond expire together
inline constexpr size_t kRemovalPlaces = 4096;
inline constexpr int kTokenGenerationShift = 40;  // tokens stay below 2^53 up to generation 8191 [token-counter]
// Tokens can be raised above this number at most, which leaves half of the generations to recoveries [tokens-go-on].
inline constexpr uint64_t kRaisedTokenMax = (uint64_t{1} << 52) - 1;

// The fields that earlier releases did not write into snapshots.
struct LockSnapshotForm {
  bool types = true;    // without them: locks are strings
  bool parts = true;    // of transactions over several slots
  bool clients = true;  // and whether a lock is shared
};

// The locks in a mark that WATCH has returned; none when it is malformed.
[[nodiscard]] std::vector<LockKey> marked_locks(std::string_view mark);
[[nodiscard]] std::vector<LockKey> locks_of(const LockChanges& changes);  // of all its marks, sorted
[[nodiscard]] size_t removal_place(uint8_t db, std::string_view key);     // below kRemovalPlaces

// Calls visit(database, name) for each lock that the ops of one slot name.
template <class Visit>
void for_each_named_lock(std::string_view ops, Visit&& visit) {
  engine::for_each_op(ops, [&](const engine::Op& op, std::string_view) {
    if (engine::is_message(op.code)) return;
    if (op.code == engine::OpCode::copy) visit(op.db, op.key);
    engine::for_each_changed_key(op, visit);
  });
}

class LockSpace {
 public:
  using TransactionId = protocol::TransactionId;

  explicit LockSpace(uint64_t hash_seed = 0, uint64_t generation = 0);

  // Applies an entry, and records the answers to its numbered requests. The error says that it does not fit the state.
  [[nodiscard]] Result<AppliedBatch> apply(uint64_t index, const LockBatch& batch, uint64_t lock_count_max,
                                           DeduplicationTable& answers, WireVersion version);
  // Continues with the tokens of the generation after that of `above`, unless the next token is greater already.
  // Returns whether that has changed anything. REQUIRES: above <= kRaisedTokenMax.
  bool raise_tokens(uint64_t above) {
    if (token_ >= above) return false;
    token_ = ((above >> kTokenGenerationShift) + 1) << kTokenGenerationShift;
    return true;
  }
  // Frees the memory of about `locks_max` locks or elements that are gone. It is not replicated.
  void free_some(size_t locks_max);
  [[nodiscard]] bool has_garbage() const { return !dropped_.empty() || database_->garbage_bytes() > 0; }

  [[nodiscard]] Millis time() const { return time_; }
  [[nodiscard]] uint64_t count() const { return locks_->size(); }
  [[nodiscard]] uint64_t count_without_ttl() const;
  [[nodiscard]] uint64_t bytes() const { return bytes_; }  // that count against kLockBytesMax
  [[nodiscard]] uint64_t last_token() const { return token_; }
  [[nodiscard]] uint64_t token_generation() const { return token_ >> kTokenGenerationShift; }
  [[nodiscard]] uint64_t last_place() const { return place_; }
  // The earliest time at which a lock or an element expires; INT64_MAX for never.
  [[nodiscard]] Millis earliest_deadline() const { return database_->earliest_deadline(); }
  [[nodiscard]] const Lock* find(uint8_t db, std::string_view key) const { return locks_->find(db, key); }
  // As engine::Database::view(), also of a pinned lock.
  [[nodiscard]] std::optional<engine::KeyView> value(uint8_t db, std::string_view key,
                                                     engine::TextScratch& scratch) const;
  // Not when the lock is free, or has elements.
  [[nodiscard]] bool is_held_by(uint8_t db, std::string_view key, std::string_view owner) const;
  // In lock time; INT64_MAX: none, or the lock is free.
  [[nodiscard]] Millis deadline(uint8_t db, std::string_view key) const;
  // The same for the lock or the first of its elements. REQUIRES: it is not pinned.
  [[nodiscard]] Millis first_deadline(uint8_t db, std::string_view key) const;
  // The error for so many more locks and bytes, or empty.
  [[nodiscard]] std::string refuse_more(uint64_t locks, uint64_t bytes, uint64_t lock_count_max) const;

  // ---- for the leader, which rolls back what it changes in the database (lock_trial.h, lock_walks.h)

  [[nodiscard]] engine::Database& database() { return *database_; }
  [[nodiscard]] const engine::Database& database() const { return *database_; }
  [[nodiscard]] LockTable& table() { return *locks_; }
  // Writes a grant into the database alone.
  void write_grant(const LockGrant& grant, uint64_t token, Millis now);
  // The token of an owner of a shared lock; 0: it is none. REQUIRES: the lock is a hash that has not expired by `now`.
  [[nodiscard]] uint64_t shared_token(uint8_t db, std::string_view key, std::string_view owner, Millis now);

  // ---- lock_marks.cc: WATCH

  [[nodiscard]] std::string mark_of(const std::vector<LockKey>& keys) const;
  // A lock that has expired by `now` counts as changed.
  [[nodiscard]] bool is_unchanged(std::string_view mark, Millis now) const;

  // ---- lock_space_parts.cc: transactions over several slots. The locks that such a transaction reads or changes are
  // *pinned* until its outcome comes: nobody else changes them, and they do not expire [durable-vote, key-isolation].

  [[nodiscard]] bool has_part(const TransactionId& id) const { return parts_.contains(id); }
  [[nodiscard]] std::vector<TransactionId> parts() const;
  [[nodiscard]] std::vector<LockKey> locks_of_part(const TransactionId& id) const;  // none for an unknown part
  // Whether a lock whose key has this protocol::key_hash() is pinned, in any database.
  [[nodiscard]] bool pins(uint64_t key_hash) const { return pinned_hashes_.contains(key_hash); }
  [[nodiscard]] bool is_pinned(uint8_t db, std::string_view key) const {
    return !pinned_.empty() && pinned_.contains(LockKey(db, key));
  }
  // A shared lock is recognized by its contents, because only they pass through DUMP and RDB files [shared-travels].
  // Adds the number of fields that it has read to `seen`. REQUIRES: the lock is a hash. It may be pinned.
  [[nodiscard]] bool has_only_grants(uint8_t db, std::string_view name, size_t& seen) const;
  [[nodiscard]] uint64_t pinned_holders(const Lock& lock) const;  // REQUIRES: it is pinned
  // Parts are numbered as they come, on each coordinator for itself. 0: there is none.
  [[nodiscard]] uint64_t oldest_part() const;
  [[nodiscard]] uint64_t newest_part() const { return last_part_; }
  // Copies the pinned locks into the database, for a walk at `now`. The caller rolls that back.
  void show_pinned(Millis now);

  // ---- lock_snapshot.cc

  void write(ByteWriter& out) const;
  // The same in pieces: all pieces together show the locks as they were at the beginning [snapshot-pieces].
  void begin_snapshot(ByteWriter& out);
  // Appends about `locks_max` more locks. Returns whether all are written. REQUIRES: has_snapshot().
  [[nodiscard]] bool continue_snapshot(std::string& out, size_t locks_max);
  [[nodiscard]] bool has_snapshot() const { return snapshot_.has_value(); }  // LOCK FLUSH abandons it
  [[nodiscard]] uint64_t snapshot_bytes() const;                             // about what write() appends
  void read(ByteReader& in, LockSnapshotForm form = {});
  void write_parts(ByteWriter& out) const;
  void read_parts(ByteReader& in);  // after read()

 private:
  friend class ReleasedLockEntries;

  // Who gets the locks that a change grants.
  struct Grantee {
    uint64_t client = 0;
    std::string_view address = {};
    uint64_t token = 0;  // 0: each lock takes the next one
  };
  struct Part {
    LockChanges changes;
    std::vector<LockKey> locks;  // pinned
    uint64_t number = 0;
    uint64_t bytes = 0;
  };
  // What LOCK FLUSH has dropped and free_some() has not freed yet.
  struct Dropped {
    std::unique_ptr<LockTable> locks;
    std::unique_ptr<engine::Database> database;
  };
  struct SnapshotInProgress {
    uint64_t next_place = 0;
    uint64_t last_place = 0;
    std::string early = {};  // locks that were written because they were about to change
  };

  [[nodiscard]] Status apply(const LockBatch::Request& request, AppliedBatch::Request& applied);
  [[nodiscard]] Status apply_ops(const std::vector<LockChanges::OfSlot>& ops, const Grantee& grantee);
  void apply_grant(const LockGrant& grant, Grantee grantee, AppliedBatch::Request& applied);
  void apply_sizes(const std::vector<LockChanges::Size>& sizes);
  // Removes what has expired by `time`, in the order of the deadlines. Returns up to which time that is complete.
  Millis expire(Millis time);
  void expire_all(Millis due, engine::Ops& ops, size_t& removed);
  void remove_if_expired(uint8_t db, std::string_view key);
  void flush();
  // These update the locks after the database has changed.
  void follow_ops(std::string_view ops, const Grantee& grantee);
  Lock* follow(uint8_t db, std::string_view key, uint64_t element_bytes, const Grantee& grantee);
  void note_client(Lock& lock, const Grantee& grantee) const;
  void erase(Lock& lock);
  [[nodiscard]] uint64_t owner_hash(engine::ValueType type, std::string_view owner) const;
  [[nodiscard]] static uint64_t counted_bytes(const Lock& lock) {
    return lock.name.size() + lock.value_bytes + kLockOverheadBytes;
  }
  std::string execute(protocol::CommandId id, uint8_t db, std::span<const std::string_view> args, Millis now);

  // Watched locks that have expired are removed first, which counts as a change.
  [[nodiscard]] bool settle_and_check(std::string_view mark);

  // Pins the locks of a part. Returns false, and does nothing, when a lock or a limit has changed since its steps ran.
  [[nodiscard]] bool keep_part(const TransactionId& id, const LockChanges& changes, uint64_t lock_count_max);
  // Carries out what was kept, or drops it. An unknown part has ended before.
  [[nodiscard]] Status end_part(const TransactionId& id, bool committed);
  [[nodiscard]] bool still_fits(const LockChanges& changes, uint64_t lock_count_max);
  [[nodiscard]] Status carry_out(const LockChanges& changes);
  void pin(const TransactionId& id, Part part);

  // Call it before a lock changes in any way: a snapshot in progress gets it first.
  void before_change(uint8_t db, std::string_view key);
  void write_head(ByteWriter& out) const;
  void write_lock(ByteWriter& out, const Lock& lock) const;
  [[nodiscard]] bool read_lock(ByteReader& in, LockSnapshotForm form, std::string& ops);

  uint64_t hash_seed_;
  uint64_t generation_;
  Millis time_ = 1;
  Millis now_ = 1;        // the time of the entry that is being applied, at least time_; not in snapshots
  uint64_t token_ = 0;    // the last one given
  uint64_t place_ = 0;    // the last one given
  uint64_t bytes_ = 0;    // of the locks
  uint64_t changes_ = 0;  // of all locks, so far
  // The number of the last removal, by the hash of the removed lock's key. It reveals a lock that was taken and
  // released between a WATCH and its EXEC. When two keys share a place, an EXEC may answer null in vain.
  std::vector<uint64_t> removals_;
  std::unique_ptr<LockTable> locks_;
  std::unique_ptr<engine::Database> database_;
  std::vector<Dropped> dropped_;
  std::set<LockKey> expired_;  // by the entry that is being applied
  std::map<TransactionId, Part> parts_;
  std::set<LockKey> pinned_;  // of all parts
  std::multiset<uint64_t> pinned_hashes_;
  std::unique_ptr<engine::Database> pinned_values_;  // what the pinned locks hold: nothing expires there
  uint64_t last_part_ = 0;
  uint64_t part_bytes_ = 0;
  uint32_t snapshots_ = 0;  // that were begun here
  std::optional<SnapshotInProgress> snapshot_;
};

}  // namespace chainring::coordinator
