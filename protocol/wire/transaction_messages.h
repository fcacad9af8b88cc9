// The payloads of the frames that heads of slots send each other while they run a transaction over several slots
// (docs/design/transactions.md). The head of one of the slots, the transaction's *home*, leads it; the heads of the
// others take part.
//
// Thread-safety: plain values. Views in decoded messages point into the frame.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/activity.h"
#include "base/ids.h"
#include "base/time.h"
#include "protocol/resp.h"

namespace chainring::protocol {

// The lock keyspace as a part. In the order of locking [no-deadlock] it comes before all slots.
// Its head is the coordinators' leader, and it is never home.
inline constexpr Slot kLockPart = 0xffff;

// One attempt to run a transaction. A further attempt at the same one has another id.
struct TransactionId {
  Slot home = 0;
  Epoch epoch = 0;      // of home, when the attempt began
  uint64_t number = 0;  // counts the attempts of home's head
  void fields(auto& a) { a(home, epoch, number); }
  friend auto operator<=>(const TransactionId&, const TransactionId&) = default;
};

// One thing that an attempt does in one slot. The head first locks the keys that the step names.
struct Step {
  enum class Kind : uint8_t {
    lock = 0,      // only locks: `hashes`, and the keys of the marks in `args`, which must be unchanged [readers-vote]
    lock_all = 1,  // the same for the whole slot
    run = 2,       // the command in `args`. Its changes are provisional until the outcome
    rehearse = 3,  // the same, and its changes are taken back at once
    walk = 4,      // KEYS, SCAN, DBSIZE, RANDOMKEY or INFO over the slots up to `last`. It locks nothing
    // Values that travel (engine/step.h). args[0] is the key.
    look = 5,     // what it holds
    read = 6,     // the piece of its value at the position args[1]; the empty position is the first one
    write = 7,    // it gets the piece args[1]; the empty piece removes it
    dismiss = 8,  // all guests of the slot go; no key
    // args[0] is a piece of the next step's long arguments, which then has none: their bytes u64, then the vector.
    arguments = 9,
    guard = 10,  // LOCK GUARD, in `args`; only for kLockPart [lock-guard]
    find = 11,   // which databases have the key args[0], in its previous or its new slot [key-moves-once]
    // The traces of the moved key args[0] [moved-keys-durable]. `hashes` has their era.
    // If it has that in `find`, the traces are found too.
    keep_fallback = 12,  // its value becomes a fallback
    read_fallback = 13,  // like `read`
    note_arrival = 14,   // it gets an arrival note
    // Small keys move together [sweeps-by-slot]. `hashes` has the era of each key's traces.
    leave = 15,   // the keys in `args` leave their previous slot; the reply has the ops of each, or none if it stays
    arrive = 16,  // `args` has each key and then its ops
    // A long value is built beside the key args[0], under the name args[1] [draft-values].
    draft = 17,  // it gets the piece args[2]
    adopt = 18,  // it becomes the value of the key
    peek = 19,   // the command in `args` reads its key in the previous slot, and locks nothing [reads-pass-copies]
  };
  // What lack of memory does to the step.
  enum class OnFull : uint8_t {
    goes_on = 0,
    fails = 1,    // its reply is the error
    refuses = 2,  // the whole transaction is refused
  };

  static constexpr uint16_t kFetches = 1;       // the value comes from the previous slot of its key
  static constexpr uint16_t kLeavesTraces = 2;  // [moved-keys-durable]

  Kind kind = Kind::run;
  Slot slot = 0;
  uint8_t db = 0;
  std::vector<std::string_view> args = {};
  RespVersion resp = RespVersion::resp2;
  OnFull on_full = OnFull::goes_on;
  std::vector<uint64_t> hashes =
      {};  // by the cluster's seed; of locks, by key_hash(); of a walk, KeyMove::era unless 0, or the era and a page
  // The last slot of a walk. Other kinds have their options here.
  // - lock, lock_all and the run of a flush: a bit for each database that they leave alone [flush-locks-its-databases].
  // - Steps on travelling values: kFetches and kLeavesTraces.
  // - peek: the most bytes that its reply may have, or 0 for any number.
  Slot last = 0;
  Epoch epoch = 0;        // of the slot; another one is answered `moved`
  bool may_wait = false;  // in line for its keys [no-deadlock]; else a locked key is answered `busy`
  bool in_script = false;

  void fields(auto& a) { a(kind, slot, db, args, resp, on_full, hashes, last, epoch, may_wait, in_script); }
};

// Steps for one process follow this header, and run in their order. Answered by StepResults, or by a Vote that ends the
// attempt there.
struct Steps {
  TransactionId id;
  uint64_t before = 0;  // how many steps this process was sent earlier; after a gap it votes `moved` [late-is-void]
  Millis now = 0;       // the attempt's time, by which its steps judge what has expired [transaction-time]
  RequestDigest request = {};  // of the whole transaction; a participant that crashes reports it [crash-once]

  void fields(auto& a) { a(id, before, now, request); }
};

struct StepResult {
  std::string reply;
  bool changed = false;              // some key of the slot, or it has published
  std::vector<std::string> guests;   // that a command has changed
  std::vector<std::string> lacking;  // keys that SORT needs beside those that it has; it has done nothing then
  Slot last = 0;                     // up to which a walk has come
  uint64_t missing = 0;              // bytes of a long reply that follow, in further results of the same step

  void fields(auto& a) { a(reply, changed, guests, lacking, last, missing); }
};

// Of the next steps that had no result yet. All that the attempt has seen at this process existed together at any time
// from `valid_from` until before `valid_until` [transaction-time].
// A message without results says that a step waits for a key whose value is being copied [copies-renew-waits].
struct StepResults {
  TransactionId id;
  Millis valid_from = 0;           // others may have seen its keys expire up to this time, before they were claimed
  Millis valid_until = INT64_MAX;  // the earliest expiry among the keys that it has seen or watches
  std::vector<StepResult> results = {};

  void fields(auto& a) { a(id, valid_from, valid_until, results); }
};

// How long steps have executed since the last such message [slow-is-execution]. It comes before the result of `step`,
// which is the last of them.
struct StepTime {
  TransactionId id;
  uint64_t step = 0;  // counted as Steps::before is
  Micros duration = 0;

  void fields(auto& a) { a(id, step, duration); }
};

// There are no further steps. Answered by a Vote.
struct Prepare {
  TransactionId id;
  uint64_t before = 0;  // as in Steps
  // The parts become records, so that they survive their heads [durable-vote]. Without it the attempt has changed
  // nothing, and only asks whether its locks were kept; they end with the vote.
  bool records = false;

  void fields(auto& a) { a(id, before, records); }
};

// For all parts of one process. Only `yes` has to wait for Prepare.
struct Vote {
  enum class Verdict : uint8_t {
    yes = 0,
    busy = 1,     // somebody else has a lock, or waits for one
    moved = 2,    // this is not the head under that epoch, or the keys or the locks are not there
    changed = 3,  // a watched key
    refused = 4,  // with `error` for the client
  };

  TransactionId id;
  Verdict verdict = Verdict::yes;
  std::string_view error = {};
  std::vector<Slot> recorded = {};  // the parts that only the Outcome ends

  void fields(auto& a) { a(id, verdict, error, recorded); }
};

// From home, which alone ends a lock that is a record [durable-vote]. It also ends all that the process keeps of the
// attempt in memory. A node gets a CutNumber after a commit, unless the number is 0. The transaction belongs to the
// backups with a higher cut [backup-decided].
struct Outcome {
  TransactionId id;
  std::vector<Slot> slots;
  bool committed = false;

  void fields(auto& a) { a(id, slots, committed); }
};

// These parts of a committed transaction are carried out, and that is committed.
struct Finished {
  TransactionId id;
  std::vector<Slot> slots;

  void fields(auto& a) { a(id, slots); }
};

// Slots that have voted yes ask home's head for the Outcome.
struct AskOutcome {
  TransactionId id;
  std::vector<Slot> slots;

  void fields(auto& a) { a(id, slots); }
};

}  // namespace chainring::protocol
