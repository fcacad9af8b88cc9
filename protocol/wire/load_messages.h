// What nodes and routers tell the leading coordinator of load and latency, for RING STATUS. Nodes also tell
// routers which requests cause their load.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <array>
#include "base/bytes.h"
#include "base/ids.h"
#include "base/release.h"
#include "base/time.h"

namespace chainring::protocol {

// A slot that takes much of a node's time.
struct HotSlot {
  Slot slot = 0;
  uint32_t busy_us = 0;  // of a second
  void fields(auto& a) { a(slot, busy_us); }
  [[nodiscard]] std::string text() const;  // a clause for people
};

// The state of a node or router that has more work than it can do [overload-named].
struct Overload {
  uint32_t seconds = 0;          // how long it has lasted; 0: the process is not overloaded
  uint32_t busy_percent = 0;     // of the last second
  uint32_t waiting_clients = 0;  // that wait for room
  void fields(auto& a) { a(seconds, busy_percent, waiting_clients); }
  [[nodiscard]] std::string text() const;  // a clause for people
};

// An overloaded node sends this once a second, so that routers can log the client.
struct Overloaded {
  static constexpr uint64_t kNone = UINT64_MAX;
  uint64_t running = kNone;  // the id of the long request that runs in the node's busiest slot
  void fields(auto& a) { a(running); }
};

// A node reports a command that has run for so long, even if its own slowlog-log-slower-than is higher.
inline constexpr Micros kAlwaysReportedFrom = kMicrosPerMilli;
// Stands for a command outside MULTI, or for all short commands of a transaction together.
inline constexpr uint32_t kWholeRequest = UINT32_MAX;

// How long a command has executed [slow-is-execution]. It comes before the reply, on the same link.
struct RanLong {
  uint64_t request = 0;              // its id on the link
  uint32_t command = kWholeRequest;  // its position in the transaction
  Slot slot = 0;                     // kNoSlot for a command such as KEYS
  Micros duration = 0;
  std::vector<std::string> args = {};  // as short as SLOWLOG shows them
  void fields(auto& a) { a(request, command, slot, duration, args); }
};

// A placement rule that would have kept recent transactions of a node in one slot [rules-by-lost-time].
struct RuleCandidate {
  std::string rule;           // empty in a heartbeat if it may show a key [no-key-shown]
  bool has_bare_key = false;  // some key ends where the tag ends; see pattern_to_add()
  uint64_t transactions = 0;  // in the last one to two minutes
  uint64_t lost_us = 0;       // by these transactions
  uint64_t id = 0;            // a hash of the rule
  uint64_t family = 0;        // a hash of its first word; the rules of a family may match the same keys
  uint32_t rank = 0;          // within the family; a lower one is preferred
  bool is_too_large = false;  // [no-crowded-slot]
  void fields(auto& a) { a(rule, has_bare_key, transactions, lost_us, id, family, rank, is_too_large); }
};

// A slot that takes much of a node's memory [no-crowded-slot].
struct LargeSlot {
  Slot slot = 0;
  uint64_t bytes = 0;
  uint64_t capacity = 0;  // the node's bytes for data
  void fields(auto& a) { a(slot, bytes, capacity); }
};

// The sizes of memory for which the hit ratio is predicted, in percent of maxmemory.
inline constexpr std::array<uint32_t, 7> kCurveSizes = {25, 50, 75, 100, 150, 200, 400};

// A node's part of that prediction [hit-curve]. All figures count reads, of which older ones weigh less.
struct CurveCounts {
  uint64_t reads = 0;                   // that this node has answered
  uint64_t hits = 0;                    // of those
  uint64_t simulated = 0;               // the reads on which the rest is based
  uint64_t unexplained = 0;             // real hits of keys that the simulation does not know yet
  std::vector<int64_t> more_hits = {};  // than at today's size, for each of kCurveSizes; empty without a prediction
  void fields(auto& a) { a(reads, hits, simulated, unexplained, more_hits); }
};

enum class Problem : uint8_t;  // protocol/wire/problems.h

// A problem that only the node can see [one-problem-table]. The leader skips a kind that it does not know.
struct NodeProblem {
  std::string kind;
  uint64_t figure = 0;  // its unit depends on the kind
  void fields(auto& a) {
    a(kind);
    a.version() >= kGrowthVersion ? varint_field(a, figure) : a(figure);  // every heartbeat repeats a lasting problem
  }
};

// One slot's part of the StoredBytes with the same names. The copy may be incomplete or outdated.
struct SlotBytes {
  Slot slot = 0;
  uint64_t all = 0;
  uint64_t evictable = 0;
  uint64_t kept = 0;
  void fields(auto& a) { a(slot, all, evictable, kept); }
};
inline constexpr size_t kLargestSlotsMax = 64;

// A member's input to the leader's forecast of memory [one-forecast].
struct StoredBytes {
  uint64_t all = 0;        // of its keys, without what is in flight or about to be freed
  uint64_t evictable = 0;  // the part that its policy may evict
  uint64_t usable = 0;     // above this part of maxmemory it evicts, or accepts no more copies; 0: no limit
  uint64_t kept = 0;       // what the keys outside evict-only would take without compression [kept-fits]
  uint64_t plain = 0;      // what `all` would be without compression
  uint64_t kept_max = 0;   // with more kept bytes it accepts no more copies
  std::vector<SlotBytes> largest = {};  // the slots that are far above the average [unequal-slots]
  bool has_kept_copies = false;         // the figures may include slots whose chains it has left [kept-copy]

  [[nodiscard]] uint64_t saved() const { return plain > all ? plain - all : 0; }  // by compression
  void fields(auto& a) { a(all, evictable, usable, kept, plain, kept_max, largest, has_kept_copies); }
};

// The kinds of keys that fill the home, or a cluster without one [spread-by-size].
struct HomeCensus {
  static constexpr size_t kKindsMax = 24;
  static constexpr uint32_t kWhole = 1'000'000;
  struct Kind {
    std::string pattern;           // of a spread rule, without its mark
    uint32_t keys = 0, bytes = 0;  // in parts of kWhole of those that were counted; no key counts for two kinds
    bool has_collections = false;  // [collections-by-consent]
    void fields(auto& a) { a(pattern, keys, bytes, has_collections); }
  };
  uint64_t number = 0;           // Grant::wanted_census
  std::vector<Kind> kinds = {};  // the largest first
  void fields(auto& a) { a(number, kinds); }
};

// Bits of NodeLoad::traits.
enum NodeTrait : uint8_t {
  kSpreadsNothing = 1U << 0,    // it has auto-spread no
  kMayEvictAll = 1U << 1,       // by its policy and its evict-only [pure-cache]
  kWasAskedForSlots = 1U << 2,  // a client has asked it for the cluster's layout [cluster-clients-spread]
  kServesDirectKeys = 1U << 3,  // a client has used a key without a router
  kAwaitsStillRing = 1U << 4,   // a change of chains has interrupted a transaction on all slots [flush-holds-moves]
};

// At most a second old.
struct NodeLoad {
  uint64_t keys = 0;        // in the slots that it heads
  uint64_t memory = 0;      // bytes that count against memory_max
  uint64_t memory_max = 0;  // the setting maxmemory; 0: no limit
  bool refuses_writes =
      false;  // so near memory_max that writes that need memory are refused in all its slots [memory-backpressure]
  uint64_t requests = 0;  // in a second
  uint64_t busy_us = 0;   // of a second
  std::vector<HotSlot> hot_slots = {};
  uint64_t writes = 0;  // those of `requests` that may write
  uint64_t hits = 0;    // in a second, like the next two
  uint64_t misses = 0;
  uint64_t evictions = 0;
  uint64_t fitting_max = 0;     // the greatest maxmemory that fits its cgroup's limit, if memory_max does not; else 0
  uint64_t protected_keys = 0;  // in all its slots [protected-keys]
  uint64_t protected_bytes = 0;
  bool evicts = false;             // by its policy
  uint64_t repeated_acquires = 0;  // so far; see engine::Database::Statistics
  std::vector<RuleCandidate> rule_candidates = {};
  uint32_t workers = 1;  // of its node; above 1, the process is a worker (base/settings/worker_name.h)
  CurveCounts curve = {};
  Overload overload = {};
  std::vector<NodeProblem> problems = {};  // at most one of each kind
  uint64_t bytes = 0;                      // of requests and replies, in a second
  StoredBytes stored = {};
  std::optional<LargeSlot> large_slot = {};
  std::optional<std::string> evict_only = {};  // the node's own value [kept-agreed]; nullopt: it is not reported
  // Only large protected keys, or those that evict-only names, can be evicted [locks-outlast-values].
  bool spares_locks = false;
  uint64_t held_keys = 0;                 // in all its slots
  uint8_t traits = 0;                     // of NodeTrait
  std::optional<HomeCensus> census = {};  // only while the leader wants it
  void fields(auto& a) {
    a(keys, memory, memory_max, refuses_writes, requests, busy_us, hot_slots, writes, hits, misses, evictions,
      fitting_max, protected_keys, protected_bytes, evicts, repeated_acquires, rule_candidates, workers);
    a(curve, overload, problems, bytes, stored, large_slot, evict_only, spares_locks);
    if (a.version() < kGrowthVersion) return;
    varint_field(a, held_keys);
    a(traits, census);
  }
  [[nodiscard]] bool has(NodeTrait trait) const { return (traits & trait) != 0; }
  void report(Problem problem, uint64_t figure);
  [[nodiscard]] std::optional<uint64_t> figure_of(Problem problem) const;  // nullopt: it is not reported
};

// How long requests of one kind took of late, from when they were sent to a node until they were answered.
struct AnswerTimes {
  uint64_t count = 0;
  uint64_t sum_us = 0;
  uint64_t p99_us = 0;  // 99 % took less
  void fields(auto& a) { a(count, sum_us, p99_us); }
};

// What a router knows of one node.
struct NodeTimes {
  MemberId member = kNoMember;
  AnswerTimes reads;
  AnswerTimes writes;
  std::vector<uint32_t> buckets = {};  // of a LatencyHistogram of both, without the empty ones at its end
  void fields(auto& a) { a(member, reads, writes, buckets); }
};

}  // namespace chainring::protocol
