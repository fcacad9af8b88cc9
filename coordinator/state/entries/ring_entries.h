// The log entries that change the members of the ring, the chains of the slots and the placement rules.
// coordinator/state/entries.h describes their encoding.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coordinator/locks/deduplication_table.h"
#include "coordinator/state/entries.h"
#include "protocol/wire/messages.h"

namespace chainring::coordinator {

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
  uint16_t home_permille = 0;       // the part of all bytes that it assumes to be at home [home-is-pinned]
  void fields(auto& a) {
    a(placement_revision, runs);
    if (a.version() >= kGrowthVersion) a(home_permille);
  }
};

// How far the slots are on their way to the target. It is only shown, and decides nothing [progress-never-falls].
struct MoveProgress {
  static constexpr uint32_t kWhole = 1'000'000;
  uint32_t share = 0;  // of the work, in parts of kWhole
  uint64_t keys = 0;   // copied
  uint64_t bytes = 0;
  void fields(auto& a) { a(share, keys, bytes); }
  friend bool operator==(const MoveProgress&, const MoveProgress&) = default;
};
struct ProgressEntry {
  static constexpr EntryType kType = EntryType::progress;
  static constexpr WireVersion kSince = kDeliveryVersion;
  uint64_t placement_revision = 0;  // as a target's
  MoveProgress progress;
  void fields(auto& a) { a(placement_revision, progress); }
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
  std::vector<std::string> spread = {};  // adding protocol::kHomeRule makes these the patterns of the spread rules
  void fields(auto& a) {
    a(verb, pattern);
    if (a.version() >= kGroupsVersion) a(phase);
    if (a.version() >= kGrowthVersion) a(spread);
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

}  // namespace chainring::coordinator
