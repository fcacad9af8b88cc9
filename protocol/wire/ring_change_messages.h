// What nodes and the leader of the coordinators tell each other while chains or placement rules change
// (docs/design/ring-changes.md).
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "protocol/wire/move_messages.h"
#include "protocol/wire/stop_messages.h"

namespace chainring::protocol {

// The member has stopped serving these slots and promises to take part in `epoch` [stop-promise]. The message has the
// number of the last record that it applied in each slot. It is sent again when levelling has changed a number, when
// another coordinator leads, and every heartbeat interval until the new chain is active.
struct StoppedRun {
  Slot first = 0;
  std::vector<Sequence> applied;  // the last applied record of slot first, first + 1 ...
  // A failover may stop all slots of a member. With 8 bytes for each, the report would hold up the heartbeats of Raft
  // on a thin link, and each new leader would need it again.
  void fields(auto& a) {
    a(first);
    varint_field(a, applied);
  }
};
struct Stopped {
  MemberId member = kNoMember;
  Epoch epoch = 0;
  std::vector<StoppedRun> runs;
  void fields(auto& a) { a(member, epoch, runs); }
};

// A learner has complete copies of these slots up to some record, and receives all later records [copy-stream]. Sent
// when the list has grown, and every heartbeat interval.
struct Learned {
  MemberId member = kNoMember;
  TableVersion applied = 0;  // version of the newest table applied, which names the chains that it learns from
  uint64_t keys = 0;         // keys copied to the learner since it started
  uint64_t bytes = 0;
  std::vector<LearnedRun> runs;
  std::vector<LearnedRun> settling = {};  // complete too, but the node's log holds them back [logged-before-joining]
  void fields(auto& a) { a(member, applied, keys, bytes, runs, settling); }
};

// A member has applied a table with this change of the placement rules, and has looked for keys that the change would
// move to another slot [agreed-slot]. `runs` lists the slots that it heads and that hold no such key. Every member
// sends this when its result has changed, and every heartbeat interval while the change is in progress.
struct RulesChecked {
  MemberId member = kNoMember;
  TableVersion change = 0;  // TableMessage::rules_change
  bool found = false;
  std::string example;           // a key that the change would move, when one was found
  std::vector<LearnedRun> runs;  // slots without such keys, with the epochs in which the member heads them
  MoveReport move = {};          // while keys are only counted, `runs` has the slots that are counted
  void fields(auto& a) { a(member, change, found, example, runs, move); }
};

// To the member that has applied the most: send `to` the records after `after` up to `through`, under the promised
// epoch.
struct LevelItem {
  Slot slot = 0;
  MemberId to = kNoMember;
  Sequence after = 0;
  Sequence through = 0;
  void fields(auto& a) { a(slot, to, after, through); }
};
struct Level {
  Epoch epoch = 0;
  std::vector<LevelItem> items;
  void fields(auto& a) { a(epoch, items); }
};

}  // namespace chainring::protocol
