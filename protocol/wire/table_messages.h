// The cluster map as it is sent and stored. ring/table.h answers questions about it.
//
// Thread-safety: plain values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/release.h"
#include "protocol/slot.h"
#include "protocol/wire/log_messages.h"
#include "protocol/wire/move_messages.h"
#include "protocol/wire/stop_messages.h"

namespace chainring::protocol {

enum class MemberState : uint8_t { joining = 0, up = 1, absent = 2, leaving = 3, gone = 4 };

// A member as the table lists it: one incarnation of a node.
struct TableMember {
  MemberId id = kNoMember;
  std::string name;
  Incarnation incarnation = 0;
  std::string host;  // where it listens
  uint16_t port = 0;
  std::string failure_host;  // failure domains [copies-apart]
  std::string failure_zone;
  uint32_t weight = 100;
  MemberState state = MemberState::joining;
  void fields(auto& a) { a(id, name, incarnation, host, port, failure_host, failure_zone, weight, state); }
  [[nodiscard]] bool is_in_other_zone_than(std::string_view zone) const {
    return !zone.empty() && !failure_zone.empty() && zone != failure_zone;
  }
  friend bool operator==(const TableMember&, const TableMember&) = default;
};

// Slots first..last have one chain. With next_epoch != 0 a change to next_chain is intended [intention-first]: every
// member that sees it has to stop serving under `epoch` [stop-promise]. With a goal, the chain is being changed into it
// step by step [one-barrier]: the goal's members that are not in the chain yet are learners, and the chain's tail
// copies the slots to them [copy-stream].
struct TableRange {
  Slot first = 0;
  Slot last = 0;
  Epoch epoch = 0;              // 0: the slots were never served
  std::vector<MemberId> chain;  // head first
  Epoch next_epoch = 0;
  std::vector<MemberId> next_chain;
  std::vector<MemberId> goal;  // empty: the chain stays as it is
  void fields(auto& a) { a(first, last, epoch, chain, next_epoch, next_chain, goal); }
  friend bool operator==(const TableRange&, const TableRange&) = default;
};

// Whether the range has data, and fewer members than it should.
[[nodiscard]] inline bool lacks_copies(const TableRange& range, uint32_t copies) {
  return !range.chain.empty() && range.chain.size() < copies;
}

struct CoordinatorAddress {
  std::string name;
  std::string host;
  uint16_t port = 0;
  void fields(auto& a) { a(name, host, port); }
  friend bool operator==(const CoordinatorAddress&, const CoordinatorAddress&) = default;
};

// The whole table, in force and intended, for nodes and routers.
struct TableMessage {
  uint64_t cluster_id = 0;
  uint64_t generation = 0;
  TableVersion version = 0;
  // Seed of the nodes' hashes of keys, the same everywhere: SCAN cursors survive a move [slot-coverage], and members
  // agree on the keys that a record touches [reply-waits].
  uint64_t hash_seed = 0;
  uint32_t copies = 0;
  bool stopped = false;  // the cluster was shut down in order and does not serve again yet [orderly-stop]
  std::vector<std::string> lock_prefixes;
  std::vector<std::string> rules;  // placement rules [agreed-slot]
  TableVersion rules_change = 0;   // the table's version at which a change of the rules began; 0: none is in progress
  std::vector<std::string> next_rules;  // the rules after that change
  std::vector<CoordinatorAddress> coordinators;
  std::vector<TableMember> members;
  std::vector<TableRange> ranges;  // ascending, without gaps or overlaps; empty before the first table
  bool saves = false;              // the stop keeps the data
  std::vector<Seal> seals = {};
  TableVersion last_loss = 0;        // the version at which slots last lost their keys; 0: never [backup-kept]
  std::vector<LogStatus> logs = {};  // of the members that have had an append-only log
  LogStart log_start = {};           // only while slots are sealed
  KeyMove move = {};
  // The versions at which slots last started from disk, and did so without all acknowledged writes [standby-kept].
  TableVersion last_start = 0;
  TableVersion last_setback = 0;
  void fields(auto& a) {
    logged_fields(a);
    a(saves, seals, last_loss, logs, log_start);
    if (a.version() >= kGrowthVersion) a(last_start, last_setback);
  }
  // As the coordinators' log has a table, in the format of released programs.
  void logged_fields(auto& a) {
    a(cluster_id, generation, version, hash_seed, copies, stopped, lock_prefixes, rules, rules_change, next_rules,
      coordinators, members, ranges);
    if (a.version() >= kGroupsVersion) a(move);
  }
};

// nullptr: the range is not sealed. One that begins again, empty, has given its seal up.
[[nodiscard]] inline const Seal* seal_of(const std::vector<Seal>& seals, const TableRange& range) {
  const auto at = std::ranges::find(seals, range.epoch, &Seal::epoch);
  return at == seals.end() || range.chain.empty() ? nullptr : &*at;
}

}  // namespace chainring::protocol
