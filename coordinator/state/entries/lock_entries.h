// The log entries that change the locks and their fencing tokens.
// coordinator/state/entries.h describes their encoding.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/locks/lock_changes.h"
#include "coordinator/state/entries.h"
#include "protocol/wire/chain_messages.h"
#include "protocol/wire/messages.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::coordinator {

// All that the leader has decided about locks since the last such entry [one-entry].
struct LockBatchEntry : LockBatch {
  static constexpr EntryType kType = EntryType::lock_batch;
};

// The next six entries are only read, from the logs of released programs (coordinator/locks/released_entries.h).

// One command on the lock keyspace, at the leader's lock time [lock-time].
struct LockCommandEntry {
  static constexpr EntryType kType = EntryType::lock_command;
  Millis time = 0;
  RequestTag tag = {};
  // Answers that the leader gave this sender without a log entry [run-once, free-poll]. Lifetime of the views: the
  // caller's.
  std::vector<protocol::EarlierAnswer> earlier;
  uint64_t forgotten_below = 0;  // such answers below this number may have been forgotten: retries below it are refused
  uint8_t db = 0;
  uint8_t resp = 2;
  std::vector<std::string> args;
  void fields(auto& a) { a(time, tag, earlier, forgotten_below, db, resp, args); }
};

// A transaction on the lock keyspace, at the leader's lock time. It runs as a whole, or not at all when a watched lock
// has changed.
struct LockTransactionEntry {
  static constexpr EntryType kType = EntryType::lock_transaction;
  Millis time = 0;
  RequestTag tag = {};
  std::vector<protocol::EarlierAnswer> earlier;
  uint64_t forgotten_below = 0;
  uint8_t db = 0;
  uint8_t resp = 2;
  std::string payload;  // protocol/wire/transaction.h
  void fields(auto& a) { a(time, tag, earlier, forgotten_below, db, resp, payload); }
};

// What the leader found when it ran a command or a transaction, at its lock time [leader-runs].
struct LockChangesEntry {
  static constexpr EntryType kType = EntryType::lock_changes;
  Millis time = 0;
  RequestTag tag = {};
  std::vector<protocol::EarlierAnswer> earlier;
  uint64_t forgotten_below = 0;
  LockChanges changes;
  void fields(auto& a) { a(time, tag, earlier, forgotten_below, changes); }
};

// The part that locks have in a transaction over several slots, as the leader found it. From here on it can be carried
// out, and its locks are pinned until the outcome comes [durable-vote].
struct LockPartEntry {
  static constexpr EntryType kType = EntryType::lock_part;
  Millis time = 0;
  protocol::TransactionId id;
  LockChanges changes;
  void fields(auto& a) { a(time, id, changes); }
};

// The outcome of such a transaction.
struct LockOutcomeEntry {
  static constexpr EntryType kType = EntryType::lock_outcome;
  Millis time = 0;
  protocol::TransactionId id;
  bool committed = false;
  void fields(auto& a) { a(time, id, committed); }
};

// Advances the lock time, so that locks that have expired by then are removed on every coordinator [lock-time].
struct LockTimeEntry {
  static constexpr EntryType kType = EntryType::lock_time;
  Millis time = 0;
  void fields(auto& a) { a(time); }
};

// Makes all later fencing tokens greater than a number [tokens-go-on].
struct RaiseTokensEntry {
  static constexpr EntryType kType = EntryType::raise_tokens;
  uint64_t above = 0;
  RequestTag tag = {};
  void fields(auto& a) { a(above, tag); }
};

}  // namespace chainring::coordinator
