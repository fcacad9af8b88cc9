// What the leader has found when it ran requests on locks, as the log carries it to all coordinators [leader-runs].
//
// Thread-safety: value types. Their bytes are on disks: a field never changes its meaning.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/locks/deduplication_table.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::coordinator {

using LockKey = std::pair<uint8_t, std::string>;  // database and name

// The changes of a transaction over several slots. They take effect if the marked locks are still as they were.
struct LockChanges {
  struct OfSlot {
    Slot slot = 0;
    std::string ops;  // engine/ops.h
    void fields(auto& a) { a(slot, ops); }
  };
  // What a lock with elements counts for the limits. The leader says it, because encodings may differ between
  // coordinators.
  struct Size {
    uint8_t db = 0;
    std::string key;
    uint64_t bytes = 0;
    void fields(auto& a) { a(db, key, bytes); }
  };

  std::vector<std::string> marks;  // as WATCH returns them
  uint64_t added = 0;              // locks
  uint64_t added_bytes = 0;
  std::vector<OfSlot> ops;
  std::vector<Size> sizes;
  std::string reply;  // only in entries of released programs
  void fields(auto& a) { a(marks, added, added_bytes, ops, sizes, reply); }
};

// The owner holds these locks until the deadline. It is no op, because its token is drawn when it is applied.
struct LockGrant {
  uint8_t db = 0;
  std::vector<std::string> names;
  std::string owner;
  Millis deadline = 0;  // in lock time
  bool is_new = false;  // all names get the next token; else the owner holds them all, and keeps its tokens
  bool shared = false;  // of a new grant
  void fields(auto& a) { a(db, names, owner, deadline, is_new, shared); }
};

// What one request changes, in this order. It has no condition.
struct LockEffect {
  std::vector<LockChanges::OfSlot> ops;
  std::optional<LockGrant> grant;
  std::vector<LockChanges::Size> sizes;
  bool flushes = false;  // all locks go
  void fields(auto& a) { a(ops, grant, sizes, flushes); }
  [[nodiscard]] bool empty() const { return ops.empty() && !grant && !flushes; }
};

// One log entry: all that the leader has decided about locks since the last one [one-entry]. It was made for exactly
// the state that the entries before it leave. Locks that have expired by `time` are removed after it.
struct LockBatch {
  // Answers that the leader gave one sender without a log entry [run-once, free-poll].
  struct Unlogged {
    struct Answer {
      uint64_t number = 0;
      std::string reply;
      void fields(auto& a) { a(number, reply); }
    };
    Incarnation sender = 0;
    uint64_t answered_below = 0;
    uint64_t forgotten_below = 0;  // answers below it may have been forgotten, so retries below it are refused
    std::vector<Answer> answers;
    void fields(auto& a) { a(sender, answered_below, forgotten_below, answers); }
  };
  struct Request {
    RequestTag tag;
    uint64_t client = 0;  // these two as in Lock
    std::string address;
    LockEffect effect;
    std::string reply;  // of a numbered request, unless its effect is a grant or a flush
    void fields(auto& a) { a(tag, client, address, effect, reply); }
  };
  // The part that locks have in a transaction over several slots. Its locks are pinned until the outcome
  // [durable-vote].
  struct Part {
    protocol::TransactionId id;
    LockChanges changes;
    void fields(auto& a) { a(id, changes); }
  };
  struct Outcome {
    protocol::TransactionId id;
    bool committed = false;
    void fields(auto& a) { a(id, committed); }
  };

  Millis time = 0;  // the leader's lock time [lock-time]
  std::vector<Unlogged> unlogged;
  std::vector<Request> requests;
  std::vector<Part> parts;
  std::vector<Outcome> outcomes;
  void fields(auto& a) { a(time, unlogged, requests, parts, outcomes); }
};

// What only the application of a LockBatch tells.
struct AppliedBatch {
  struct Request {
    LockReply reply;       // of a grant or a flush
    uint64_t changed = 0;  // of a grant: Lock::changed of its first name
  };
  std::vector<Request> requests;
  std::vector<uint8_t> parts_kept;  // 0: a lock has changed since the part's steps ran
  std::set<LockKey> expired;        // wholly or in part
};

}  // namespace chainring::coordinator
