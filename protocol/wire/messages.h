// The messages that routers, nodes and coordinators exchange. Each message is the payload of one frame, and its fields
// are encoded in the order of their declaration. docs/wire.md describes the encoding, and frame.h says which process
// sends which frame.
//
// The other headers of this directory hold the messages of single subjects. For example, chain replication is in
// protocol/wire/chain_messages.h, and load and latency reports are in protocol/wire/load_messages.h.
//
// Thread-safety: plain values. Lifetime: the views in a decoded message point into its frame.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "base/world/tls_state.h"
#include "protocol/resp.h"
#include "protocol/wire/backup_news.h"
#include "protocol/wire/crash_messages.h"
#include "protocol/wire/eviction_messages.h"
#include "protocol/wire/flow_messages.h"
#include "protocol/wire/follower_messages.h"
#include "protocol/wire/health_messages.h"
#include "protocol/wire/load_messages.h"
#include "protocol/wire/move_messages.h"
#include "protocol/wire/readiness_messages.h"
#include "protocol/wire/recovery_messages.h"
#include "protocol/wire/ring_change_messages.h"
#include "protocol/wire/router_messages.h"
#include "protocol/wire/status_messages.h"
#include "protocol/wire/stop_messages.h"
#include "protocol/wire/table_messages.h"
#include "protocol/wire/user_messages.h"

namespace chainring::protocol {

// ---- coordinators, nodes, routers: membership, leases, tables -----------------------------------------------

// Checks that the other end is alive. The receiver answers by a `pong` of the same payload, ahead of all other work.
struct Ping {
  template <class A>
  void fields(A&) {}
};

// A function that a node has been running for some time, for FUNCTION STATS.
struct RunningFunction {
  std::string name;
  std::vector<std::string> command;
  Micros runs_for = 0;
  void fields(auto& a) { a(name, command, runs_for); }
};

// Numbers that are equal at processes with the same secrets, and tell nobody else anything
// (peer/peer_secrets.h).
struct SecretMarks {
  uint64_t peer_secret = 0;
  uint64_t password = 0;
  friend bool operator==(const SecretMarks&, const SecretMarks&) = default;
  void fields(auto& a) { a(peer_secret, password); }
};

// The copies of further slots that a node has memory for [memory-backpressure].
enum class CopyRoom : uint8_t {
  any,
  own,   // of slots that are known to fit (Mover::allowances), and of those that have no other copy
  none,  // it keeps those that are complete
};

// Registers the node and asks for a lease. Sent every heartbeat interval, and after the node has applied a new table.
struct Heartbeat {
  std::string name;
  Incarnation incarnation = 0;
  std::string host;
  uint16_t port = 0;
  std::string failure_host;
  std::string failure_zone;
  uint32_t weight = 100;
  Micros sent_at = 0;        // by the node's monotonic clock; the lease runs from here [lease-grant]
  TableVersion applied = 0;  // version of the newest table that the node has applied
  bool leaving = false;      // the node was asked to end and waits until other nodes serve its slots
  CopyRoom room = CopyRoom::any;
  // Members that owe the node an acknowledgement and have been silent for a lease [gray-failure].
  std::vector<MemberId> silent_members;
  NodeLoad load;
  uint64_t shared_revision = 0;             // Shared::revision, as the node knows it
  std::vector<std::string> wanted_scripts;  // as Scripts::Known::name [shared-scripts]
  std::vector<RunningFunction> functions;   // the one that has run for longest, if any
  Millis time_ms = 0;                       // the time of keys, as the node carries it on [head-expires]; 0: not known
  Millis wall_ms = 0;                       // its own wall clock [step-at-once]; 0: not known
  SecretMarks secrets = {};
  DiskReport disk = {};
  LogReport log = {};
  TlsState tls = {};

  bool joins = false;    // the setting `join`
  uint64_t machine = 0;  // equal for all processes under one running kernel; 0: not known
  WitnessReport witness = {};
  std::vector<LearnedRun> kept = {};  // each with the last epoch in which it was up to date [kept-copy]
  Micros sync_time = 0;               // of its append-only log
  std::vector<ClusterFiles> other_clusters = {};
  ScriptsVersion kept_scripts = {};
  FormerUsers former_users = {};
  void fields(auto& a) {
    a(name, incarnation, host, port, failure_host, failure_zone, weight, sent_at, applied, leaving, room,
      silent_members, load, shared_revision, wanted_scripts, functions, time_ms, secrets, disk, log, tls, joins,
      machine, witness, kept, sync_time);
    a(kept_scripts, former_users, wall_ms, other_clusters);
  }
};

// What is loaded of the scripts and functions that a heartbeat asks for [shared-scripts].
struct Scripts {
  struct Known {
    std::string name;  // 's' and the SHA1 of a script, or 'f' and the name of a function, in lower case
    bool loaded = false;
    std::string contents;  // the script's text, or the function's library (engine::FunctionLibrary)
    void fields(auto& a) { a(name, loaded, contents); }
  };
  uint64_t revision = 0;  // grows when something that was loaded is taken back or replaced
  uint64_t flushes = 0;   // how often all scripts were forgotten
  Micros asked_at = 0;    // copied from the heartbeat
  std::vector<Known> known;
  uint64_t library_count = 0;
  void fields(auto& a) { a(revision, flushes, asked_at, known, library_count); }
};

// What all processes share [shared-settings]. To a node it comes before the Grant. The users come before it.
struct Shared {
  uint64_t revision = 0;  // grows with every change that is in force only when its receivers know of it
  Scripts scripts = {};
  std::vector<SharedSetting> settings = {};  // by name; of all others each process has its own value
  uint64_t resets = 0;                       // how often CONFIG RESETSTAT was called
  Millis pause_ms = 0;                       // what is left of CLIENT PAUSE; 0: there is none
  bool pauses_all = false;                   // it holds all commands; else those that write
  std::vector<std::string> readers = {};     // during a pause: what is loaded and only reads, as Scripts::Known::name
  std::vector<CrashReport> crashes = {};     // the oldest first [crash-once]
  // The time of keys after which no deadline counts as passed; INT64_MAX: expiry is not held [import-holds-expiry].
  Millis expiry_stops_at = INT64_MAX;
  uint64_t token_generation = 0;  // the high bits of the fencing tokens [tokens-go-on]

  [[nodiscard]] KeptSettings kept() const {
    return {revision, scripts.revision, scripts.library_count, resets, settings, crashes};
  }
  void fields(auto& a) {
    a(revision, scripts, settings, resets, pause_ms, pauses_all, readers, crashes, expiry_stops_at, token_generation);
  }
};

// A lease. It is valid while the node's monotonic clock is below sent_at + lease_us. A router gets a Grant without a
// member as the answer to its Subscribe: it says that the leader is alive and how long leases are.
struct Grant {
  MemberId member = kNoMember;
  Micros sent_at = 0;  // copied from the heartbeat that this Grant answers
  Micros lease_us = 0;
  Millis wall_ms = 0;       // the time of keys [head-expires]
  uint64_t generation = 0;  // generation of the cluster whose coordinators granted it [cluster-identity]
  bool wants_logs = false;  // the node is to survey the logs of earlier processes, and to report them
  Readiness readiness = {};
  bool makes_room_first = false;  // the node may remove its outdated logs, if they fill its disk [superseded-logs-go]
  std::optional<BackupNews> backups = {};      // only for a router that knows less
  std::optional<uint64_t> wanted_census = {};  // the node is to make a HomeCensus with this number, and to report it
  bool may_fill = false;                       // the copies that the node lacks may use all its memory [full-repairs]
  void fields(auto& a) {
    a(member, sent_at, lease_us, wall_ms, generation, wants_logs, readiness, makes_room_first, backups);
    if (a.version() >= kGrowthVersion) a(wanted_census, may_fill);
  }
};

// The newest table that a node has applied. Recovery founds the cluster's next generation from these statements
// [next-generation].
struct TableStatement {
  uint32_t wire_version = 0;
  std::string name;
  Incarnation incarnation = 0;
  Micros lease_us = 0;       // full length of the node's newest lease
  Micros lease_left_us = 0;  // 0: the node holds no lease
  TableMessage table;
  uint64_t token_generation = 0;         // see Shared
  bool is_from_disk = false;             // an earlier process has left the table in the node's directory [map-on-disk]
  Millis signed_at = 0;                  // by the node's wall clock
  std::vector<std::string> proofs = {};  // peer/statement_proof.h
  UsersNote newest_users = {};           // the newest list that the node has known, by its memory or its map file
  uint32_t workers = 0;                  // as in NodeLoad
  KeptSettings settings = {};
  KeptScripts scripts = {};
  uint64_t runs_in = 0;                  // the cluster that the process has joined, if that is not the one of `table`
  std::vector<uint64_t> with_keys = {};  // all clusters of which a recovery would find keys at this node
  UserList users = {};  // the list that it still has. It comes last, because SLOWLOG shows how an argument begins.
  void fields(auto& a) {
    a(wire_version, name, incarnation, lease_us, lease_left_us, table, token_generation, is_from_disk, runs_in,
      with_keys);
    a(signed_at, proofs, newest_users, workers, settings, scripts, users);
  }
};

// A statement also travels outside frames, as the reply to RING TABLE. It then has the form of its own `wire_version`.
// No handshake precedes that reply, so it may come from any release. Only those from kGroupsVersion on are decoded.
[[nodiscard]] std::string encode_statement(const TableStatement& statement);
[[nodiscard]] std::optional<TableStatement> decode_statement(std::string_view bytes);

struct NotLeader {
  std::string host;  // the leader's; empty when unknown
  uint16_t port = 0;
  bool has_contact = false;  // a process that cannot reach the leader may go through the sender
  void fields(auto& a) { a(host, port, has_contact); }
};

// The name of the receiver belongs to another process, which is running [new-incarnation]: the receiver ends.
struct NameTaken {
  std::string host;  // of the holder
  uint16_t port = 0;
  void fields(auto& a) { a(host, port); }
};

// A router asks for tables, every heartbeat interval, so that RING STATUS can list the routers.
struct Subscribe {
  std::string name;
  Incarnation incarnation = 0;
  std::string host;
  uint16_t port = 0;
  TableVersion version = 0;      // version of the newest table that the router has
  uint64_t shared_revision = 0;  // Shared::revision, as the router knows it
  std::vector<MemberId>
      silent_members;                 // that owe the router a reply and have been silent for two leases [gray-failure]
  bool tells_times = false;           // about once a second
  std::vector<NodeTimes> times = {};  // of nodes that were asked of late
  SecretMarks secrets = {};
  uint16_t sentinel_port = 0;  // 0: it has none
  bool serves = false;         // clients should be sent to it: it reaches a node, and it does not drain
  Micros sent_at = 0;          // the Grant that answers it has the same value
  TlsState tls = {};
  std::vector<MemberId> unlinked_members = {};  // of the chains in that table [ready-router]
  std::vector<Assignment> assignments = {};     // that the router proposes or renews
  Overload overload = {};
  bool stops = false;  // its graceful stop has begun, although it may still serve [pair-restarts-once]
  BackupNews backups = {};
  std::vector<FollowerReport> followers = {};  // of this router
  std::optional<StandbyReport> standby = {};   // if the follower of this cluster has reported here of late

  void fields(auto& a) {
    a(name, incarnation, host, port, version, shared_revision, silent_members, tells_times, times, secrets);
    a(sentinel_port, serves, sent_at, tls, unlinked_members, assignments, overload, stops, backups);
    if (a.version() >= kGrowthVersion) a(followers, standby);
  }
};

// ---- requests [run-once, read-fallback]
// -------------------------------------------------------------------------------------

inline constexpr Slot kNoSlot = 0xffff;  // in requests to the coordinators

enum RequestFlag : uint16_t {
  kRequestResp3 = 1u << 0,
  kRequestWrite = 1u << 1,
  kRequestTransaction = 1u << 2,
  // A read that any member of the chain may answer; it has no order relative to other requests.
  kRequestAnyMember = 1u << 3,
  kRequestResent = 1u << 4,  // a write that was sent before and was neither answered nor bounced: it may have run
  // A RING command: it has no order relative to lock commands, and has its own numbers and attempts.
  kRequestRing = 1u << 5,
  // The sender has no link with the tail of the slot's chain, so the head answers its write [head-owes].
  kRequestHeadAnswers = 1u << 6,
  // The sender has got a reply to each of its writes below `answered_below`: so these are committed [reply-waits].
  kRequestAllAnswered = 1u << 7,
  // With kRequestTransaction: its keys are in several slots, and the receiver, the head of one of them, leads it.
  // Such requests of one `client` run in their order, and no other request of it is in flight [transaction-order].
  kRequestSpans = 1u << 8,
  // With kRequestSpans: it is one command without MULTI, so its reply is the command's own.
  kRequestSingle = 1u << 9,
  // A blocking command, whose client waits when there is nothing: `client` is the waiter's id.
  kRequestWaits = 1u << 10,
  // Its client caches what it reads, and has to be told of changes (CLIENT TRACKING).
  kRequestTracks = 1u << 11,
  // Some client MONITORs, and is to see what the request's scripts call.
  kRequestMonitored = 1u << 12,
  // A write to locks: the address of its client stands between the header and the command, for LOCK INFO.
  kRequestAddressed = 1u << 13,
  kRequestJudged = 1u << 14,  // the header has a Judgement; the flag is set once the cluster has users
  // With kRequestTransaction: none of its commands is a script, so the receiver need not look for missing ones.
  kRequestNoScripts = 1u << 15,
};
// A resent write that only asks for its outcome [rerouted-in-order]. These flags do not occur together otherwise.
//
// A router sends it when the keys of the write have had another slot since it was first sent. If the write has run, the
// head repeats its answer. Otherwise the head answers ReplyStatus::misplaced, even if the keys are in its slot again,
// because an earlier request of the same client may have left for the other slot.
inline constexpr uint16_t kOutcomeQuery = kRequestResent | kRequestAnyMember;

// With kRequestSpans: an outage has failed an earlier request of the same pipeline, so the transaction leader does not
// wait for a silent head [pipeline-fails-together].
inline constexpr uint16_t kFailsFast = kRequestRing;
// From a router before kGrowthVersion to a node: `client` is to be ignored.
inline constexpr uint16_t kIgnoresClient = kRequestAddressed;
// On a plain FLUSHALL, FLUSHDB or SWAPDB: no other slot gets it, so it is misplaced unless this one has all keys.
// The same holds for a SlotsRequest that asks only the home.
inline constexpr uint16_t kOnlySlot = kRequestSingle;
// From kGrowthVersion on, on a write to a node without kRequestSpans: its client has no earlier unanswered request for
// this slot, and no write of the sender to this slot has an unknown outcome [unchanged-waits-alone].
inline constexpr uint16_t kFirstOfClient = kRequestRing;
// From kGrowthVersion on, this bit in the `db` of a Request to a node, or of a Step, stands for CLIENT NO-TOUCH
// [no-touch].
inline constexpr uint8_t kNoTouchInDb = 0x80;
// From kGrowthVersion on, this bit in the `db` of a Request or a LockWait says that a standby's follower has sent it
// [standby-state].
inline constexpr uint8_t kFollowerInDb = 0x20;
// From kGrowthVersion on, this bit in the `db` of a Request to a node says that it has an InFlow.
inline constexpr uint8_t kFlowInDb = 0x40;

[[nodiscard]] constexpr uint16_t request_flags(RespVersion resp, bool writes) {
  return static_cast<uint16_t>((resp == RespVersion::resp3 ? kRequestResp3 : 0) | (writes ? kRequestWrite : 0));
}
[[nodiscard]] constexpr RespVersion resp_of(uint16_t flags) {
  return (flags & kRequestResp3) != 0 ? RespVersion::resp3 : RespVersion::resp2;
}
// Whether an earlier copy of a write may have run, as far as its sender knows [run-once].
enum class Sent : uint8_t { once = 0, again = 1 };
[[nodiscard]] constexpr Sent sent_of(uint16_t flags) {
  return (flags & kRequestResent) != 0 ? Sent::again : Sent::once;
}

// The length of a body that fills the rest of its frame, see protocol/wire/batch.h.
inline constexpr uint32_t kRestOfFrame = UINT32_MAX;

// The command's own bytes follow: one RESP request, or the transaction that protocol/wire/transaction.h describes.
struct Request {
  uint64_t id = 0;  // unique on this link; the reply repeats it
  Slot slot = kNoSlot;
  uint8_t db = 0;
  uint16_t flags = 0;           // of RequestFlag
  uint32_t attempt = 0;         // counts the attempts for this place; it matters only without a flow [client-order]
  Epoch epoch = 0;              // of the slot as the sender knows it; for the coordinators' leader its term
  uint64_t number = 0;          // numbers the sender's writes to this slot, from 1; 0 for most reads [numbered-reads]
  uint64_t answered_below = 0;  // all writes of the sender to this slot with lower numbers are answered
  uint64_t client = 0;          // a waiter, a client that tracks keys, or the client of a transaction over slots
  uint32_t body_bytes = kRestOfFrame;
  Judgement judged = {};  // only with kRequestJudged; read it by judgement()
  InFlow flow = {};       // only with has_flow()

  [[nodiscard]] bool has_flow() const { return (db & kFlowInDb) != 0; }
  [[nodiscard]] uint8_t database() const { return db & (kFollowerInDb - 1); }
  [[nodiscard]] Judgement judgement() const { return (flags & kRequestJudged) != 0 ? judged : Judgement(); }
  void fields(auto& a) {
    a(id, slot, db, flags, attempt, epoch, number, answered_below, client, body_bytes);
    if (has_flow()) a(flow.since, flow.client, flow.room, flow.flags);
    if ((flags & kRequestJudged) != 0) a(judged);
  }
};

enum class ReplyStatus : uint8_t {
  done = 0,     // the body is the client's RESP reply
  bounced = 1,  // not executed: the sender's or the receiver's table is old, or the slot is stopped; park the request,
                // then retry
  not_leader = 2,  // not executed: this coordinator does not lead; the body is the leader's "host:port", or empty
  expired = 3,  // not executed now: its sender has declared it answered, or an earlier copy may have run and the answer
                // is not kept
  unsettled = 4,  // executed or proposed, but its head or leader was replaced before it was committed: send it again,
                  // same number
  // A read for any member, not executed: this member cannot answer it at the moment, or only the head may.
  ask_head = 5,
  misplaced = 6,  // not executed, and no earlier copy was: its keys are not served in this slot [agreed-slot]
  spans = 7,      // the same: it is a script that uses keys of several slots, so it has to come with kRequestSpans
  in_line = 8,    // no answer yet: it is under way, or waits for others at the head, so its sender waits on
  // Only a request with a flow gets these two. It has had no effect, and the head still serves the other flows.
  too_long = 9,   // the reply exceeds its room; the body is the length, or an estimate, in decimal [reply-room]
  deferred = 10,  // it cannot run at the moment, or it follows a request that was sent back
};

struct Reply {
  uint64_t id = 0;
  Epoch epoch = 0;  // of the slot when the reply left [lease-check]; from the coordinators' leader its term
  ReplyStatus status = ReplyStatus::done;
  void fields(auto& a) { a(id, epoch, status); }
};

// The answer to a write that a record carries, from the tail of the slot's chain [tail-answers], or from the head when
// the tail may not have answered [head-owes]. The client's RESP reply follows.
struct WriteReply {
  MemberId head = kNoMember;  // that took the request
  uint64_t id = 0;            // of the request, on the link with the head
  Slot slot = 0;
  uint64_t number = 0;                     // of the write
  Epoch epoch = 0;                         // of the slot when the reply left [lease-check]
  ReplyStatus status = ReplyStatus::done;  // or `unsettled`
  uint32_t body_bytes = kRestOfFrame;
  void fields(auto& a) { a(head, id, slot, number, epoch, status, body_bytes); }
};

// There is something for clients that wait: their blocking commands have to be tried again [waiters-queue].
struct TryAgain {
  struct Turn {
    Slot slot = 0;
    uint64_t waiter = 0;  // as its request named it
    void fields(auto& a) { a(slot, waiter); }
  };
  std::vector<Turn> turns;
  void fields(auto& a) { a(turns); }
};

// The client does not wait any more [waiter-turn].
struct StopWaiting {
  Slot slot = 0;
  uint64_t waiter = 0;
  void fields(auto& a) { a(slot, waiter); }
};

// A node tells routers when this changes. With full memory, they refuse writes when these are queued in a transaction.
struct NodeState {
  bool full = false;         // it refuses writes that need memory in the slots that it heads
  bool near_limit = false;   // the heads of its other slots do [memory-backpressure]
  bool lacks_lease = false;  // so it serves nothing, although its link works [cannot-serve]
  void fields(auto& a) {
    a(full, near_limit);
    if (a.version() >= kGrowthVersion) a(lacks_lease);
  }
  friend bool operator==(const NodeState&, const NodeState&) = default;
};

// A command for many slots at once [slot-coverage]: DBSIZE, KEYS, RANDOMKEY, FLUSHALL, or a step of SCAN. The command's
// bytes follow.
struct SlotsRequest {
  static constexpr uint16_t kHasEra = kRequestAddressed;        // a flag that has no other use in this message
  static constexpr uint16_t kHasPage = kRequestWaits;           // the same
  static constexpr uint16_t kHasRoom = kRequestResent;          // the same, from kGrowthVersion on
  static constexpr uint16_t kWantsQuiet = kRequestHeadAnswers;  // the same; see protocol/wire/joint_read.h
  uint64_t id = 0;
  uint8_t db = 0;
  uint16_t flags = 0;
  std::vector<SlotRange> slots;
  uint64_t users_revision = 0;  // see Judgement
  uint64_t era = 0;             // KeyMove::era at the sender; a node in another one answers for no slot [walks-repeat]
  uint64_t page = 0;            // a position within the slot; 0 if there are several slots [paged-keys]
  uint32_t room = kAnyRoom;     // [reply-room]
  void fields(auto& a) {
    a(id, db, flags, slots, users_revision);
    if ((flags & kHasEra) != 0) a(era);
    if ((flags & kHasPage) != 0) a(page);
    if ((flags & kHasRoom) != 0) a(room);
  }
};
// The RESP reply for the slots in `answered` follows. The sender of the request asks again for the others. If the
// reply to KEYS or SCAN exceeds its room, no slot is answered, and its length follows as a RESP integer.
struct SlotsReply {
  uint64_t id = 0;
  std::vector<SlotRange> answered;
  void fields(auto& a) { a(id, answered); }
};

// ---- founding [cluster-identity]
// -----------------------------------------------------------------------------------------------

// Where a coordinator stands in its group.
enum class Standing : uint8_t {
  member = 0,   // votes
  joining = 1,  // is to vote: it receives the log as a learner, then is promoted
  leaving = 2,  // is to leave the Raft group, then the list
};

// An entry in the group's list of coordinators: a name, and the disk that holds the name.
struct ListedCoordinator {
  std::string name;
  uint64_t disk_id = 0;
  std::string host;
  uint16_t port = 0;
  Standing standing = Standing::member;
  void fields(auto& a) { a(name, disk_id, host, port, standing); }
  friend bool operator==(const ListedCoordinator&, const ListedCoordinator&) = default;
};

// The list of coordinators that the group has agreed on.
struct CoordinatorList {
  uint64_t version = 0;                         // grows with every change; 0: no list is known
  std::vector<ListedCoordinator> coordinators;  // by name
  std::vector<std::string> removed;             // names of removed coordinators, the latest last
  void fields(auto& a) { a(version, coordinators, removed); }
  friend bool operator==(const CoordinatorList&, const CoordinatorList&) = default;
};

// Coordinators exchange probes before there is a group, and whenever a link begins. The side that was connected to
// answers with its own probe on the same link.
struct Probe {
  std::string name;
  uint64_t disk_id = 0;  // written when the disk was first formatted
  bool founded = false;
  uint64_t cluster_id = 0;  // when founded
  std::string host;         // where the others can reach it
  uint16_t port = 0;
  CoordinatorList list;  // the newest list that it knows
  Millis wall_ms = 0;    // its wall clock
  Millis time_ms = 0;    // the time of keys, as it carries it on [head-expires]; 0: not known
  SecretMarks secrets = {};
  bool ending = false;  // it was asked to end
  TlsState tls = {};
  bool is_blank = false;  // its directory has never held an entry of a Raft log [readmit-one]
  Micros sync_time = 0;   // how long its disk has taken of late
  Micros asked_at = 0;    // the monotonic clock of the side that asks, which the answer repeats
  bool is_disk_full = false;
  uint64_t state_bytes_max = UINT64_MAX;   // that its disk can hold [growth-refused]
  uint64_t state_memory_max = UINT64_MAX;  // MemoryBudget::state [state-fits]
  void fields(auto& a) {
    a(name, disk_id, founded, cluster_id, host, port, list, wall_ms, time_ms, secrets, ending, tls);
    a(is_blank, sync_time, asked_at, is_disk_full, state_bytes_max);
    if (a.version() >= kGrowthVersion) a(state_memory_max);
  }
};

}  // namespace chainring::protocol
