// The entries of the coordinators' log. Each entry is one change of the replicated state.
//
// An entry is encoded as the cluster version (u8), its type, and the fields of one of the structs below. It keeps that
// version in the log, and is applied by the rules of that version [deterministic-apply]. A coordinator that does not
// know a version exits.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/release.h"
#include "base/time.h"
#include "coordinator/locks/lock_changes.h"
#include "protocol/wire/chain_messages.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/messages.h"
#include "protocol/wire/transaction_messages.h"

namespace chainring::coordinator {

inline constexpr uint8_t kOldestEntryVersion = 5;
static_assert(kWireVersion <= UINT8_MAX, "entries and snapshots have one byte for it");

enum class EntryType : uint8_t {
  found = 1,
  settings = 2,
  register_member = 3,
  member_states = 4,
  intention = 5,
  activation = 6,
  shutdown = 7,
  lock_command = 8,
  lock_time = 9,
  digest = 10,
  reshard = 11,
  target = 12,
  goals = 13,
  lock_transaction = 14,
  serve_empty = 15,
  recover = 16,
  coordinators = 20,
  stop_lapsed = 21,
  rules = 22,
  rules_outcome = 23,
  scripts = 24,
  lock_changes = 25,
  lock_part = 26,
  lock_outcome = 27,
  longest_lease = 28,
  shared = 32,
  stop = 33,
  seal = 34,
  saved = 35,
  logs_found = 44,
  crash_seal = 45,
  quarantine = 48,
  lock_batch = 49,
  found_with_rules = 56,
  expiry_hold = 57,
  raise_tokens = 58,
  log_state = 59,
  log_lengths = 60,
  log_start = 61,
  serve_older = 62,
  users = 63,
  recover_with_users = 64,
  scale = 65,
  serve_kept = 66,
  recover_with_shared = 72,
  version = 73,
};

// Settings that an operator changes by restarting the coordinators with other values; the leader proposes its own.
struct SettingsEntry {
  static constexpr EntryType kType = EntryType::settings;
  uint64_t lock_count_max = 0;
  void fields(auto& a) { a(lock_count_max); }
  friend bool operator==(const SettingsEntry&, const SettingsEntry&) = default;
};

// The longest time for which a lease that any leader has granted can still be valid [longest-lease].
struct LongestLeaseEntry {
  static constexpr EntryType kType = EntryType::longest_lease;
  Micros length = 0;  // lease-ms and drift-margin-ms together
  void fields(auto& a) { a(length); }
};

// Raises the cluster version [finish-when-all]. The entry itself still has the version before.
struct VersionEntry {
  static constexpr EntryType kType = EntryType::version;
  uint8_t version = 0;
  void fields(auto& a) { a(version); }
};

// The first entry of a cluster's life; later ones change nothing.
struct FoundEntry {
  static constexpr EntryType kType = EntryType::found;
  uint64_t cluster_id = 0;
  uint64_t generation = 0;
  uint64_t hash_seed = 0;
  uint32_t copies = 0;
  std::vector<std::string> lock_prefixes;
  SettingsEntry settings;
  protocol::CoordinatorList coordinators;
  void fields(auto& a) { a(cluster_id, generation, hash_seed, copies, lock_prefixes, settings, coordinators); }
};

// Replaces FoundEntry in new clusters. The rules are in the entry, so that a replay of the log does not depend on the
// settings or defaults of the program that replays it [founding-rules].
struct FoundWithRulesEntry {
  static constexpr EntryType kType = EntryType::found_with_rules;
  FoundEntry found;
  std::vector<std::string> rules;  // placement rules
  void fields(auto& a) { a(found, rules); }
};

// The first entry of the next generation of a cluster that has lost all its coordinators [next-generation]. It replaces
// FoundEntry.
struct RecoverEntry {
  static constexpr EntryType kType = EntryType::recover;
  FoundEntry found;              // of the next generation; cluster, copies and so on are those of the table
  protocol::TableMessage table;  // the newest table that nodes have applied
  void fields(auto& a) {
    a(found);
    table.logged_fields(a);
  }
};

// Released programs have logged this in the place of RecoverEntry if the cluster had users.
struct RecoverWithUsersEntry {
  static constexpr EntryType kType = EntryType::recover_with_users;
  RecoverEntry recover;
  std::vector<std::string> lines;  // as in protocol::UserList
  void fields(auto& a) { a(recover, lines); }
};

// A recovery with all that the processes share. It is one entry, so the next generation never exists without its users
// or its settings [users-recovered, shared-recovered].
struct RecoverWithSharedEntry {
  static constexpr EntryType kType = EntryType::recover_with_shared;
  RecoverEntry recover;
  bool has_users = false;
  std::vector<std::string> users;  // as in protocol::UserList
  protocol::KeptSettings settings;
  protocol::KeptScripts scripts;
  Millis time = 0;        // the leader's lock time
  uint64_t replaces = 0;  // the cluster whose whole state is dropped for it, or 0 [recovery-replaces]
  void fields(auto& a) {
    a(recover, has_users, users, settings, scripts, time);
    if (a.version() >= kGroupsVersion) a(recover.table.seals, replaces);
  }
};

// The next list of coordinators [cluster-identity]. It changes nothing when its version is not the next one, or when it
// is malformed.
struct CoordinatorsEntry {
  static constexpr EntryType kType = EntryType::coordinators;
  protocol::CoordinatorList list;
  void fields(auto& a) { a(list); }
};

// A new incarnation of a node [new-incarnation]; it gets the next member id.
struct RegisterEntry {
  static constexpr EntryType kType = EntryType::register_member;
  std::string name;
  Incarnation incarnation = 0;
  std::string host;
  uint16_t port = 0;
  std::string failure_host;
  std::string failure_zone;
  uint32_t weight = 0;
  void fields(auto& a) { a(name, incarnation, host, port, failure_host, failure_zone, weight); }
};

// What the leader concluded from leases: members that lapsed, came back, were superseded by a later incarnation, or are
// absent for too long. Also members that were asked to end and are leaving.
struct MemberStateChange {
  MemberId member = kNoMember;
  protocol::MemberState state = protocol::MemberState::joining;
  void fields(auto& a) { a(member, state); }
  friend bool operator==(const MemberStateChange&, const MemberStateChange&) = default;
};
struct MemberStatesEntry {
  static constexpr EntryType kType = EntryType::member_states;
  std::vector<MemberStateChange> changes;
  std::vector<MemberId> dropped_from_target = {};  // absent members that get no place in the target
  Millis time = 0;  // the leader's lock time, which continues under the next leader [lock-time]
  void fields(auto& a) { a(changes, dropped_from_target, time); }
};

// The next chain of slots first..last [intention-first]. The epoch is assigned when the entry is applied.
struct IntendedRun {
  Slot first = 0;
  Slot last = 0;
  std::vector<MemberId> chain;
  void fields(auto& a) { a(first, last, chain); }
  friend bool operator==(const IntendedRun&, const IntendedRun&) = default;
};
struct IntentionEntry {
  static constexpr EntryType kType = EntryType::intention;
  std::vector<IntendedRun> runs;  // ascending, disjoint
  // The slots begin again without data: for the first table, after an orderly stop [orderly-stop], or when their data
  // is lost [one-loss-rule].
  bool from_empty = false;
  // The RingState::ranges_version() that it was planned for; with any other one it changes nothing.
  TableVersion planned_on = 0;
  // The change is a move that is not urgent, and is withdrawn when it takes long [intention-first]. Its chains are the
  // slots' goals.
  bool planned = false;
  Millis lost_at = 0;  // the time of keys, if the leader gives up the keys of these slots [loss-recorded]
  void fields(auto& a) {
    a(runs, from_empty, planned_on, planned);
    if (a.version() >= kGroupsVersion) a(lost_at);
  }
};

// Activates the epoch in all slots that still intend it [intention-first, stop-promise].
struct ActivationEntry {
  static constexpr EntryType kType = EntryType::activation;
  Epoch epoch = 0;
  void fields(auto& a) { a(epoch); }
};

// An operator's request to change the ring; RingState::check() says whether it is allowed.
enum class ReshardVerb : uint8_t {
  add = 1,
  remove = 2,
  weight = 3,
  copies = 4,
  pause = 5,
  resume = 6,
  cancel = 7,
  // The first three, for all workers of the named node. For add_workers, `value` is the number of its workers.
  add_workers = 8,
  remove_workers = 9,
  weight_workers = 10,
  // Removes a former worker of a node that has fewer workers now. Unlike `remove`, it is not remembered.
  remove_former = 11,
  // From kGroupsVersion on: a node that is gone loses its place. With a value of 1, the name covers its workers.
  remove_gone = 12,
};
struct ReshardEntry {
  static constexpr EntryType kType = EntryType::reshard;
  ReshardVerb verb = ReshardVerb::add;
  std::string name;    // of the node, for add, remove and weight
  uint32_t value = 0;  // the weight, or the copies
  RequestTag tag = {};
  void fields(auto& a) { a(verb, name, value, tag); }
};

// Nodes that the leader adds and removes without an operator [join-together, count-removes]. Each step has the effect
// of an operator's request, except that a removal is not remembered.
struct ScaleEntry {
  static constexpr EntryType kType = EntryType::scale;
  struct Step {
    ReshardVerb verb = ReshardVerb::add;  // add, remove, add_workers or remove_workers
    std::string name;
    uint32_t workers = 0;  // for the last two
    [[nodiscard]] ReshardEntry request() const { return {verb, name, workers}; }
    void fields(auto& a) { a(verb, name, workers); }
  };
  // The RingState::version() that it was planned for. With any other one it changes nothing, so it never overrides a
  // request of an operator that the leader did not know yet.
  TableVersion planned_on = 0;
  std::vector<Step> steps;
  void fields(auto& a) { a(planned_on, steps); }
};

// The target: the chain that every slot should have after all requests so far. Computed once, by the leader
// (ring::target_table).
struct TargetEntry {
  static constexpr EntryType kType = EntryType::target;
  uint64_t placement_revision = 0;  // of the RingState; with any other one it changes nothing
  std::vector<IntendedRun> runs;    // all slots
  void fields(auto& a) { a(placement_revision, runs); }
};

// Sets goals of slots: their chains copy the data to the members of the goal that are new [one-barrier, copy-stream].
// An empty chain removes the goal.
struct GoalsEntry {
  static constexpr EntryType kType = EntryType::goals;
  std::vector<IntendedRun> runs;
  TableVersion planned_on = 0;  // as an intention's
  void fields(auto& a) { a(runs, planned_on); }
};

// An operator's declaration that the data of these slots is lost for good, so that they begin again, empty [last-copy].
// It refers to the chains as they are: when one of them has changed or can be served again, the whole entry is void.
// The leader also proposes it without runs, to give up absent members [loss-patience].
struct ServeEmptyEntry {
  static constexpr EntryType kType = EntryType::serve_empty;
  std::vector<IntendedRun> runs;  // with the new chains; none when all of the slots come back from logs
  Epoch planned_at = 0;           // RingState::last_epoch(); a chain that has changed since then has a greater epoch
  std::vector<MemberId> gone;     // absent members without a lease that are declared lost, and never serve again
  RequestTag tag = {};
  void fields(auto& a) { a(runs, planned_at, gone, tag); }
};

// An operator's request to change the placement rules [agreed-slot]; RingState::check() says whether it is allowed.
enum class RulesVerb : uint8_t { add = 1, remove = 2 };
struct RulesEntry {
  static constexpr EntryType kType = EntryType::rules;
  RulesVerb verb = RulesVerb::add;
  std::string pattern;
  protocol::RulesPhase phase = protocol::RulesPhase::check;  // with which the change begins; never `move`
  void fields(auto& a) {
    a(verb, pattern);
    if (a.version() >= kGroupsVersion) a(phase);
  }
};

// The end of a phase of a change of the placement rules (protocol::RulesPhase), or the refusal of the change.
struct RulesOutcomeEntry {
  static constexpr EntryType kType = EntryType::rules_outcome;
  TableVersion change = 0;               // the table version at which the change began
  TableVersion planned_on = 0;           // as in IntentionEntry; only for rules that come into force
  std::string refusal;                   // why the change is refused; empty: the rules come into force
  bool is_plan = false;                  // the operator has only asked for the estimate
  protocol::MoveEstimate estimate = {};  // if the keys were counted
  void fields(auto& a) {
    a(change, planned_on, refusal);
    if (a.version() >= kGroupsVersion) a(is_plan, estimate);
  }
};

// An operator stops the whole cluster in order [orderly-stop].
struct ShutdownEntry {
  static constexpr EntryType kType = EntryType::shutdown;
  void fields(auto&) {}
};

// A stop that keeps the data.
struct StopEntry {
  static constexpr EntryType kType = EntryType::stop;
  bool by_command = false;
  void fields(auto& a) { a(by_command); }
};

// Activates an epoch, and intends the same chains again at once, so that nothing is served [sealed-epoch].
struct SealEntry {
  static constexpr EntryType kType = EntryType::seal;
  Epoch epoch = 0;
  uint32_t random = 0;
  Millis time = 0;  // of keys
  void fields(auto& a) { a(epoch, random, time); }
};

struct SavedEntry {
  static constexpr EntryType kType = EntryType::saved;
  std::vector<protocol::Saved> saved;
  void fields(auto& a) { a(saved); }
};

// A member has left a log of its slots, which a later process with its name has found [log-noted-first].
struct LogNote {
  MemberId member = kNoMember;
  Millis ends_at = 0;  // the time of keys up to which the log has the slots
  void fields(auto& a) { a(member, ends_at); }
};
struct LogsFoundEntry {
  static constexpr EntryType kType = EntryType::logs_found;
  std::vector<LogNote> logs;
  void fields(auto& a) { a(logs); }
};

// Seals all slots whose members are gone and have left a log. It needs no barrier [crash-seal].
struct CrashSealEntry {
  static constexpr EntryType kType = EntryType::crash_seal;
  uint32_t random = 0;
  Millis time = 0;  // of keys
  void fields(auto& a) { a(random, time); }
};

// A member's append-only log has changed its state [log-behind]. It changes nothing unless it is newer than the note.
struct LogStateEntry {
  static constexpr EntryType kType = EntryType::log_state;
  protocol::LogStatus status;
  uint64_t synced = 0;  // see protocol::LogReport
  void fields(auto& a) { a(status, synced); }
};

// How much of the append-only logs is synced [log-lengths].
struct LogLength {
  MemberId member = kNoMember;
  uint64_t synced = 0;
  void fields(auto& a) { a(member, synced); }
};
struct LogLengthsEntry {
  static constexpr EntryType kType = EntryType::log_lengths;
  std::vector<LogLength> lengths;
  void fields(auto& a) { a(lengths); }
};

// The leader's choice of the append-only logs from which sealed slots are loaded [logs-together].
struct LogStartEntry {
  static constexpr EntryType kType = EntryType::log_start;
  protocol::LogStart start;     // its id is assigned when the entry is applied
  TableVersion planned_on = 0;  // as an intention's
  Millis time = 0;              // of keys [loss-recorded]
  void fields(auto& a) {
    a(start, planned_on);
    if (a.version() >= kGroupsVersion) a(time);
  }
};

// An operator lets slots that stand still start from any append-only log of this cluster [serve-older].
struct ServeOlderEntry {
  static constexpr EntryType kType = EntryType::serve_older;
  std::vector<MemberId> members;  // of the chains of these slots; each of them is gone, or is in `gone`
  std::vector<MemberId> gone;     // members without a lease whose nodes are not waited for, and never serve again
  RequestTag tag = {};
  void fields(auto& a) { a(members, gone, tag); }
};

// An operator lets lost slots go on from the copies that former members have kept [serve-older]. The conditions are
// those for serving them empty. Each run has the member that has kept its slots.
struct ServeKeptEntry : ServeEmptyEntry {
  static constexpr EntryType kType = EntryType::serve_kept;
  uint32_t random = 0;  // these two as in SealEntry
  Millis time = 0;
  void fields(auto& a) {
    ServeEmptyEntry::fields(a);
    a(random, time);
  }
};

// The recorded orderly stop is over: nodes went on, or were started again [orderly-stop].
struct StopLapsedEntry {
  static constexpr EntryType kType = EntryType::stop_lapsed;
  void fields(auto&) {}
};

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

// The leader's digest of all outcomes up to an index. A coordinator with a different digest has a diverged state
// [deterministic-apply].
struct DigestEntry {
  static constexpr EntryType kType = EntryType::digest;
  uint64_t index = 0;
  uint64_t digest = 0;
  void fields(auto& a) { a(index, digest); }
};

// A SCRIPT or FUNCTION command [shared-scripts]. What the client sent was compiled before, by the leader.
enum class ScriptsVerb : uint8_t {
  read = 0,  // changes nothing: the answer is what is loaded at this place of the log
  load_script = 1,
  flush_scripts = 2,
  load_library = 3,
  delete_library = 4,
  flush_libraries = 5,
  restore_libraries = 6,
};
struct ScriptsEntry {
  static constexpr EntryType kType = EntryType::scripts;
  ScriptsVerb verb = ScriptsVerb::read;
  std::string contents;  // a script's text, one or several engine::FunctionLibrary, or a library's name
  bool replace = false;  // of load_library and restore_libraries
  bool flush = false;    // of restore_libraries: all others are deleted
  RequestTag tag = {};
  void fields(auto& a) { a(verb, contents, replace, flush, tag); }
};

// What a client sets at a router for all processes [shared-settings].
enum class SharedVerb : uint8_t { set = 1, pause = 2, unpause = 3, reset_statistics = 4 };
struct SharedEntry {
  static constexpr EntryType kType = EntryType::shared;
  SharedVerb verb = SharedVerb::set;
  Millis time = 0;                                // the leader's lock time
  std::vector<protocol::SharedSetting> settings;  // of `set`; kOwnValue: each process has its own again
  Millis pause_until = 0;                         // of `pause`, by the lock time
  bool pauses_all = false;
  RequestTag tag = {};
  void fields(auto& a) { a(verb, time, settings, pause_until, pauses_all, tag); }
};

// A change of the users, as the leader has worked it out [shared-users].
struct UsersEntry {
  static constexpr EntryType kType = EntryType::users;
  std::vector<std::string> lines = {};    // of the users that are new or changed
  std::vector<std::string> deleted = {};  // names
  bool revokes = false;
  std::string reply = {};
  RequestTag tag = {};

  [[nodiscard]] bool changes_users() const { return !lines.empty() || !deleted.empty(); }
  void fields(auto& a) { a(lines, deleted, revokes, reply, tag); }
};

// Changes the hold on expiry [import-holds-expiry].
enum class HoldVerb : uint8_t {
  stop = 0,   // begins a hold: deadlines after `stops_at` do not count as passed
  keep = 1,   // the nodes have removed all that expired by then, so no deadline counts as passed any more
  renew = 2,  // changes only how long the hold lasts
  end = 3,
  lapse = 4,  // the leader ends the hold, unless it has been renewed beyond `time`
};
struct ExpiryHoldEntry {
  static constexpr EntryType kType = EntryType::expiry_hold;
  HoldVerb verb = HoldVerb::lapse;
  Millis time = 0;      // the leader's lock time
  uint64_t holder = 0;  // a number that the router has drawn
  Millis length = 0;    // how long the hold lasts from `time` on
  Millis stops_at = 0;  // of `stop`, by the time of keys
  RequestTag tag = {};
  void fields(auto& a) { a(verb, time, holder, length, stops_at, tag); }
};

// Makes all later fencing tokens greater than a number [tokens-go-on].
struct RaiseTokensEntry {
  static constexpr EntryType kType = EntryType::raise_tokens;
  uint64_t above = 0;
  RequestTag tag = {};
  void fields(auto& a) { a(above, tag); }
};

// A request that crashed a process [crash-once]. The fields are as in protocol::CrashReport.
struct Crash {
  uint64_t id = 0;
  std::string process = {};
  std::string command = {};
  uint64_t digest = 0;
  Millis until = 0;  // by the lock time
  bool lifted = false;
  void fields(auto& a) { a(id, process, command, digest, until, lifted); }
};

// Changes the list of crashes. Every verb also removes the crashes that have expired by `time`.
enum class QuarantineVerb : uint8_t { expire = 0, add = 1, lift = 2, lift_all = 3 };
struct QuarantineEntry {
  static constexpr EntryType kType = EntryType::quarantine;
  QuarantineVerb verb = QuarantineVerb::expire;
  Millis time = 0;   // the leader's lock time
  Crash crash = {};  // of `add`; `lift` uses only its digest
  RequestTag tag = {};
  void fields(auto& a) { a(verb, time, crash, tag); }
};

// An entry type that is newer than kFirstClusterVersion names its first version in a constant `kSince`.
template <class E>
[[nodiscard]] constexpr bool exists_in(WireVersion version) {
  if constexpr (requires { E::kSince; }) return version >= E::kSince;
  return true;
}

// REQUIRES: exists_in<E>(version).
template <class E>
[[nodiscard]] std::string encode_entry(const E& entry, WireVersion version) {
  ASSERT(exists_in<E>(version), "a new type of entry waits for the cluster version");
  std::string out;
  VersionedWriter{out, version}(static_cast<uint8_t>(version), E::kType, entry);
  return out;
}

}  // namespace chainring::coordinator
