// The lock keyspace: a database replicated by Raft whose keys are locks, with owners, fencing tokens and a time of its
// own [lock-time, token-counter, deterministic-apply].
//
// A key is a lock while it exists, and its value is its owner. A grant is a change from absent to present or a change
// of the owner. Each grant takes the next token; all other changes keep the token. A lock may have elements instead of
// an owner (a hash, a set ...). Changes of elements keep the token as well. Value, type and deadline are in the engine
// alone; a Lock has what the engine does not know.
//
// Deterministic: the same commands at the same lock times give the same state and replies on every coordinator. Locks
// that have expired by the time of an entry are removed before its command runs, so no outcome depends on earlier
// reads. Thread-safety: none; one owner. Ownership: owns keys and values.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"
#include "base/result.h"
#include "base/time.h"
#include "coordinator/locks/deduplication_table.h"
#include "coordinator/locks/lock_changes.h"
#include "coordinator/locks/lock_commands.h"
#include "engine/database.h"
#include "protocol/glob.h"
#include "protocol/reply.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::coordinator {

inline constexpr uint64_t kLockBytesMax = uint64_t{512} << 20;  // of all locks, as counted in a snapshot
inline constexpr uint64_t kLockOverheadBytes = 48;              // of one, beside its key and value
inline constexpr size_t kExpiredPerEntryMax = 2'000;  // approximately: all locks of one millisecond expire together
inline constexpr size_t kRemovalPlaces = 4096;
inline constexpr int kTokenGenerationShift = 40;  // tokens stay below 2^53 up to generation 8191 [token-counter]

struct Lock {
  uint64_t token = 0;
  uint64_t place = 0;        // a number that grows with every new lock; SCAN walks in this order
  Millis granted_at = 0;     // in lock time
  uint64_t changed = 0;      // the number of this lock's last change, among the changes of all locks
  uint64_t value_bytes = 0;  // what its owner or its elements count for the limits
  uint64_t owner_hash = 0;   // of the owner and the type: when it changes, the lock is granted anew
};

// The times for a read: the leader's lock time and its wall clock, both when the reply is sent.
struct ReadContext {
  Millis now = 0;
  Millis wall = 0;
  Random* random = nullptr;  // not owned; RANDOMKEY
};

// KEYS or LOCK LIST in progress. It walks the locks in the order of their keys, and other commands write between its
// parts. Each lock that is held the whole time is listed once; a lock that appears or disappears meanwhile may be
// listed. Lifetime: the command outlives the walk.
struct LockWalk {
  std::optional<protocol::Glob> pattern;  // set from the first part on
  std::string next;                       // the key to continue with
  std::string found;                      // keys, as bulk strings
  size_t count = 0;                       // of them
  protocol::ReplySize size{kLockReplyBytesMax};
};

// The fields that earlier releases did not write into snapshots.
struct LockSnapshotForm {
  bool types = true;  // without them: locks are strings
  bool parts = true;  // of transactions over several slots
};

using LockKey = std::pair<uint8_t, std::string>;  // database and key

// Whether the command lists locks and can be answered in parts: KEYS, LOCK LIST, and SCAN, whose parts the client
// asks for.
[[nodiscard]] bool is_list(const LockCommand& command);
// Whether the command may be a write that changes nothing [free-poll].
[[nodiscard]] bool is_conditional(const LockCommand& command);
// The keys in a mark that WATCH has returned; none when it is malformed.
[[nodiscard]] std::vector<std::string> watched_keys(std::string_view mark);
[[nodiscard]] std::vector<LockKey> marked_locks(std::string_view mark);
[[nodiscard]] std::vector<LockKey> locks_of(const LockChanges& changes);  // of all its marks, sorted
[[nodiscard]] size_t removal_place(uint8_t db, std::string_view key);     // below kRemovalPlaces

class LockSpace {
 public:
  using TransactionId = protocol::TransactionId;

  explicit LockSpace(uint64_t hash_seed = 0, uint64_t generation = 0);

  [[nodiscard]] Millis time() const { return time_; }
  [[nodiscard]] uint64_t count() const { return locks_.size(); }
  [[nodiscard]] uint64_t last_token() const { return token_; }
  // The earliest time at which a lock expires; INT64_MAX for never.
  [[nodiscard]] Millis earliest_deadline() const { return database_->earliest_deadline(); }

  // Advances the time, never back, and removes all locks that have expired by then, in the order of their deadlines.
  // When very many have expired, time() stays behind and the remaining ones exist a little longer. The next command
  // nevertheless runs at `time`, so that a lock is held for the full time that it is granted.
  void advance(Millis time);

  // Runs a committed command at the time of its entry. An MGET whose reply would exceed `reply_bytes_max` is refused.
  // REQUIRES: advance() was called with the entry's time; refuse_lock_command() did not refuse the command.
  [[nodiscard]] LockReply run(const LockCommand& command, uint64_t lock_count_max,
                              size_t reply_bytes_max = kLockReplyBytesMax);

  // Runs a committed transaction, or answers null when a watched lock has changed since its mark was made. When the
  // whole reply would exceed kLockTransactionReplyBytesMax, further replies are replaced by errors; further reads are
  // then skipped, and writes still run. REQUIRES: refuse_lock_transaction() did not refuse it.
  [[nodiscard]] LockReply run(const protocol::Transaction& transaction, protocol::RespVersion resp,
                              uint64_t lock_count_max);

  // Runs commands or steps at the leader, and undoes them [leader-runs]. Without ops in the result, its reply is the
  // answer, as of a read. A command that takes long, or would exceed a limit, gives an error and changes nothing.
  // `elements` grows by how much work it was. REQUIRES: they were not refused.
  [[nodiscard]] LockAttemptResult attempt(const LockAttempt& wanted, const LockSurroundings& around,
                                          uint64_t& elements);
  // Carries out what the leader found. nullopt: nothing was done, because a lock or a limit has changed since; or the
  // ops do not fit the state, as `fault` says. REQUIRES: advance() was called with the entry's time.
  [[nodiscard]] std::optional<LockReply> carry_out(const LockChanges& changes, uint64_t lock_count_max, Status& fault);

  // ---- parts in transactions over several slots (state_lock_parts.cc). The locks that such a transaction reads or
  // changes are *pinned* until its outcome comes: nobody else changes them, and they do not expire [durable-vote,
  // key-isolation].

  // Pins the locks of an attempt, and keeps what it changes. Returns false, and does nothing, when a lock or a limit
  // has changed since the attempt, or another transaction has pinned one. REQUIRES: as carry_out().
  [[nodiscard]] bool keep_part(const TransactionId& id, const LockChanges& changes, uint64_t lock_count_max);
  // Carries out what was kept, or drops it. An unknown part has ended before. The error says that the ops do not fit
  // the state.
  [[nodiscard]] Status end_part(const TransactionId& id, bool committed);
  [[nodiscard]] bool has_part(const TransactionId& id) const { return parts_.contains(id); }
  [[nodiscard]] std::vector<TransactionId> parts() const;
  // Whether a lock whose key has this protocol::key_hash() is pinned, in any database.
  [[nodiscard]] bool pins(uint64_t key_hash) const { return pinned_hashes_.contains(key_hash); }
  // Parts are numbered as they come, on each coordinator for itself. 0: there is none.
  [[nodiscard]] uint64_t oldest_part() const;
  [[nodiscard]] uint64_t newest_part() const { return last_part_; }

  // Whether the answer at `now` depends on an expiry that is not committed yet. Then the time has to be advanced first.
  [[nodiscard]] bool rests_on_expiry(const LockCommand& command, Millis now) const;
  [[nodiscard]] bool rests_on_expiry(uint8_t db, std::string_view key, Millis now) const;
  // Whether a write would change nothing in the present state, so that it can be answered like a read [free-poll].
  [[nodiscard]] bool changes_nothing(const LockCommand& command) const;
  // Answers a read, or a write that changes nothing, and leaves the state as it is. A reply longer than
  // kLockReplyBytesMax becomes an error. REQUIRES: !rests_on_expiry(command, context.now); of a write,
  // changes_nothing(command).
  [[nodiscard]] std::string read(const LockCommand& command, const ReadContext& context);
  // The greatest number of locks that KEYS, LOCK LIST, SCAN or RANDOMKEY looks at, at least 1; 0 for commands that name
  // their locks.
  [[nodiscard]] uint64_t walk_length(const LockCommand& command) const;
  // Continues a list. Looks at `left` locks at most and subtracts them; a lock whose match takes long counts as
  // several. Returns nullopt when more locks remain, else the reply. REQUIRES: is_list(command), left > 0, and for the
  // first part the conditions of read().
  [[nodiscard]] std::optional<std::string> list(const LockCommand& command, LockWalk& walk, uint64_t& left) const;

  // nullptr when the lock is free.
  [[nodiscard]] const Lock* find(uint8_t db, std::string_view key) const;
  // Not when the lock is free, or has elements.
  [[nodiscard]] bool is_held_by(uint8_t db, std::string_view key, std::string_view owner) const;
  // In lock time; INT64_MAX: none, or the lock is free.
  [[nodiscard]] Millis deadline(uint8_t db, std::string_view key) const;

  // Frees memory of up to `locks_max` locks that LOCK FLUSH dropped. Returns whether there are more. Not replicated.
  bool free_some(size_t locks_max);
  [[nodiscard]] bool has_dropped() const { return !dropped_.empty(); }

  void write(ByteWriter& out) const;
  [[nodiscard]] uint64_t snapshot_bytes() const;  // upper bound of what write() appends
  void read(ByteReader& in, LockSnapshotForm form = {});
  void write_parts(ByteWriter& out) const;
  void read_parts(ByteReader& in);  // behind read()

 private:
  using Key = LockKey;
  struct KeyLess {
    using is_transparent = void;
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return a.first != b.first ? a.first < b.first : std::string_view(a.second) < std::string_view(b.second);
    }
  };
  using Locks = std::map<Key, Lock, KeyLess>;
  using LocksByPlace = std::map<uint64_t, Locks::iterator>;
  // What LOCK FLUSH has dropped and free_some() has not freed yet.
  struct Dropped {
    Locks locks;
    LocksByPlace by_place;
    std::unique_ptr<engine::Database> database;
  };

  // ---- state_locks.cc
  [[nodiscard]] std::string execute(const LockCommand& command, Millis now, engine::Ops& ops,
                                    size_t reply_bytes_max = kLockReplyBytesMax) const;
  [[nodiscard]] std::string execute(const LockCommand& command, engine::ExecContext context, engine::Ops& ops) const;
  // As engine::Database::view().
  [[nodiscard]] std::optional<engine::KeyView> value(uint8_t db, std::string_view key,
                                                     engine::TextScratch& scratch) const;
  [[nodiscard]] std::string refuse_growth(const LockCommand& command, uint64_t lock_count_max) const;
  [[nodiscard]] std::string refuse_more(uint64_t locks, uint64_t bytes, uint64_t lock_count_max) const;
  LockReply run_native(const LockCommand& command);
  void remove_if_expired(uint8_t db, std::string_view key);
  void remove(uint8_t db, std::string_view key);
  [[nodiscard]] Status apply_changes(const LockChanges& changes);
  void apply_ops(const engine::Ops& ops);
  void apply_expired(const engine::Ops& ops);
  void refresh_lock(uint8_t db, std::string_view key, uint64_t element_bytes);
  void erase_lock(Locks::iterator lock);
  void set(uint8_t db, std::string_view key, std::string_view owner, Millis deadline, engine::Ops& ops);

  // ---- lock_attempt.cc
  [[nodiscard]] std::string measure(const engine::Ops& ops, uint64_t lock_count_max, LockChanges& changes) const;

  // ---- state_lock_parts.cc
  struct Part {
    LockChanges changes;
    std::vector<Key> locks;  // pinned
    uint64_t number = 0;
    uint64_t bytes = 0;
  };
  void pin(const TransactionId& id, Part part);
  [[nodiscard]] bool is_pinned(uint8_t db, std::string_view key) const {
    return !pinned_.empty() && pinned_.contains(std::pair(db, key));
  }
  [[nodiscard]] bool uses_pinned(const LockCommand& command) const;
  [[nodiscard]] bool pins_any(const std::vector<Key>& locks) const;
  // Copies the pinned locks into the database, for a walk at `now`. The caller undoes that.
  void show_pinned(Millis now);

  // ---- lock_flush.cc
  [[nodiscard]] LockReply flush(protocol::RespVersion resp);

  // ---- lock_watch.cc
  [[nodiscard]] std::string mark_of(const std::vector<Key>& keys) const;
  [[nodiscard]] bool unchanged(std::string_view mark);
  // The same without a change of the state: a lock that has expired by `now` counts as changed.
  [[nodiscard]] bool is_unchanged(std::string_view mark, Millis now) const;

  // ---- lock_reads.cc
  [[nodiscard]] std::string read_native(const LockCommand& command, Millis now) const;
  [[nodiscard]] std::string scan(const LockCommand& command, uint64_t& left) const;

  uint64_t hash_seed_;
  uint64_t generation_;
  Millis time_ = 1;
  Millis now_ = 1;        // the time of the entry that is being applied, at least time_; not in snapshots
  uint64_t token_ = 0;    // the last one given
  uint64_t place_ = 0;    // the last one given
  uint64_t bytes_ = 0;    // of the locks in a snapshot
  uint64_t changes_ = 0;  // of all locks, so far
  // The number of the last removal, by the hash of the removed lock's key. It reveals a lock that was taken and
  // released between a WATCH and its EXEC. When two keys share a place, an EXEC may answer null in vain.
  std::vector<uint64_t> removals_;
  Locks locks_;
  LocksByPlace by_place_;
  std::array<uint64_t, engine::kDatabaseCount> counts_{};
  std::unique_ptr<engine::Database> database_;
  std::vector<Dropped> dropped_;
  std::map<TransactionId, Part> parts_;
  std::set<Key, KeyLess> pinned_;  // of all parts
  std::multiset<uint64_t> pinned_hashes_;
  std::unique_ptr<engine::Database> pinned_values_;  // what the pinned locks hold: nothing expires there
  uint64_t last_part_ = 0;
  uint64_t part_bytes_ = 0;
};

}  // namespace chainring::coordinator
