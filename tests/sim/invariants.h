// Invariants that must hold after every turn of every process. They are checked from outside, with access to the state
// of all processes at once.
//
// - prefix: for members i before j of a chain under one epoch, applied(i) >= applied(j) >= committed(i);
// - tables: one table for each version, and one chain for each slot and epoch;
// - promise: a member that has reported that it stopped applies no effect and no acknowledgement of the old epoch
//   [stop-promise];
// - service: no two heads of a slot hold a lease, nor do members of two epochs of a slot [stop-promise]; a head writes
// only in
//   turns in which its lease is valid by the clock that was read for them [lease-check];
// - lease: no node holds a lease that the coordinators' leader counts as lapsed [lease-grant];
// - requests: members of a chain that have applied the same records know the same requests as executed [run-once];
// - copies: a member that joins a chain has the same digest as those that have applied as much [kept-copy];
// - disk: a coordinator whose disk fails to sync ends in that turn [cluster-identity];
// - Raft's own invariants, by the checker of tests/raft; and coordinators that have applied the same entries have the
//   same state [deterministic-apply].
//
// After a turn only the state that the turn can have changed is checked, for the watched slots. Now and then all slots
// are checked.
//
// Thread-safety: none. World and hosts are not owned and outlive it.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/chain/chain.h"
#include "protocol/wire/messages.h"
#include "tests/raft/simulation_checker.h"
#include "tests/sim/hosts.h"
#include "tests/sim/world.h"

namespace chainring::sim {

// Whether a member executed a write as the slot's head between two views.
[[nodiscard]] bool wrote_as_head(const node::Chains::View& before, const node::Chains::View& after);

class Invariants {
 public:
  Invariants(const World& world, const Hosts& hosts, std::vector<Slot> watched);

  void after_turn(HostId host);
  // To be called when a coordinator starts, and before it is killed.
  void coordinator_started(HostId host);
  void coordinator_killed(HostId host);
  void disk_went_back(uint64_t disk_id) { raft_.went_back(disk_id); }  // of a coordinator that is down
  void check_all_slots();
  // All coordinators and their disks are lost. Those that start later form another group.
  void group_lost();

  // When the slot last lost its chain because an operator gave it up; -1 for never.
  [[nodiscard]] Micros begun_empty(Slot slot) const { return begun_empty_[slot]; }
  // How many members the coordinators declared lapsed in this time.
  [[nodiscard]] size_t lapsed_between(Micros from, Micros to) const;

  // The first violation; empty when there was none.
  [[nodiscard]] const std::string& violation() const { return violation_; }

  [[nodiscard]] bool serves(HostId host, Slot slot) const;  // as the slot's head, with a valid lease

 private:
  // The state of one node after its last turn.
  struct Seen {
    const node::Node* node = nullptr;
    TableVersion table = 0;
    uint64_t lease = 0;                     // NodeLease::number()
    std::vector<node::Chains::View> views;  // of the watched slots
  };

  void check_ends(HostId host);
  void check_node(HostId host);
  void check_promise(HostId host, Slot slot, const node::Chains::View& before, const node::Chains::View& view);
  void check_write(HostId host, Slot slot, const node::Chains::View& before, const node::Chains::View& view);
  void check_slot(HostId host, Slot slot, const node::Chains::View& view);
  void check_pair(HostId host, HostId other, Slot slot, const node::Chains::View& view);
  void check_joined(HostId host, Slot slot, const node::Chains::View& view);
  void check_settled(HostId host, HostId other, Slot slot);
  void check_table(const protocol::TableMessage& table);
  void note_losses(const coordinator::RingState& ring);
  void check_lease(HostId host);
  void check_raft(HostId host);
  void check_state(HostId host);
  [[nodiscard]] const raft::Core* core_at(HostId host) const;  // nullptr before the group is founded
  [[nodiscard]] bool has_lease(HostId host, const node::Node& node) const;
  void violate(std::string what);

  const World& world_;
  const Hosts& hosts_;
  std::vector<Slot> watched_;
  std::vector<Seen> seen_;  // by host
  std::map<TableVersion, std::vector<protocol::TableRange>> tables_;
  std::vector<Micros> begun_empty_;  // by slot
  TableVersion version_ = 0;         // the newest version that a coordinator has applied
  std::set<MemberId> live_;          // in that version
  std::vector<Micros> lapses_;
  std::map<raft::Index, uint64_t> states_;  // of the coordinators, as digests
  std::vector<raft::Index> compared_;       // by host: the last applied entry when its state was compared
  raft::testing::Checker raft_;
  std::set<uint64_t> founded_;  // disks of coordinators that have taken part in a group
  raft::Term newest_term_ = 0;  // the newest term in which a coordinator led
  uint64_t turns_ = 0;
  std::string violation_;
};

}  // namespace chainring::sim
