// Injects random faults into a simulated cluster. Most of them may cause no more than a pause, so the last healthy
// member of a chain is never killed or ended. There are two exceptions, each at most once in a run: all members of a
// chain die, or all coordinators lose their disks. These need an operator.
//
// Thread-safety: none. World and hosts are not owned and outlive it.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "base/random.h"
#include "node/chain/chain.h"
#include "protocol/wire/messages.h"
#include "tests/sim/faults/fault.h"
#include "tests/sim/faults/last_words.h"
#include "tests/sim/hosts.h"
#include "tests/sim/world.h"

namespace chainring::sim {

class FaultInjector {
 public:
  FaultInjector(World& world, Hosts& hosts);

  // Which faults come at random.
  enum class Mix : uint8_t { all, no_disasters, none };
  void begin(Mix mix = Mix::all);
  // Injects this fault now, if it is possible and the faults have begun and not ended.
  void cause(Fault fault);
  // For one single fault, instead of begin(): kills a node, pauses it for longer than its lease, or cuts it off.
  // Returns that node, or nullopt when none can be spared now.
  [[nodiscard]] std::optional<HostId> fail_a_node();
  // Ends all cuts and restarts all processes. Stalls and slow hosts end by themselves within a few seconds.
  void end();

  void note_turn(HostId node);  // after each turn of a node

  // Called when all coordinators have been killed and their disks are empty. They start again within a second.
  std::function<void()> on_coordinators_lost;
  // To be called when a process has ended by itself. Returns whether it had been asked to end; then it is restarted
  // later.
  [[nodiscard]] bool ended_as_asked(HostId host);
  // The same for a coordinator whose disk failed to sync [cluster-identity].
  [[nodiscard]] bool ended_by_its_disk(HostId host);
  // Whether a second process with its name was there, so that the node may find its place taken after a lapse.
  [[nodiscard]] bool may_lose_its_name(HostId node) const { return copied_names_.contains(node); }
  // A node has ended; restarts it later.
  void on_node_end(HostId node);

 private:
  struct Kind {
    Fault fault;
    uint32_t weight;                  // 0: only by cause()
    bool (FaultInjector::*inject)();  // returns false when the fault is not possible now
  };
  static const std::vector<Kind>& kinds();
  // The recent state of a node's lease.
  struct LeaseHistory {
    Micros disturbed_until = 0;  // until then the lease may lapse because of a fault
    uint64_t lease = 0;
    Micros lease_since = 0;
  };

  void schedule();
  void inject();
  [[nodiscard]] bool kill_node();
  [[nodiscard]] bool cut_node_short();
  [[nodiscard]] bool dies_sending(HostId node, const std::vector<std::string_view>& outputs);
  [[nodiscard]] bool end_node();
  [[nodiscard]] bool pause_node();
  [[nodiscard]] bool stall_node();
  [[nodiscard]] bool slow_node();
  [[nodiscard]] bool copy_name();
  [[nodiscard]] bool kill_coordinator();
  [[nodiscard]] bool kill_leader();
  [[nodiscard]] bool crash_coordinator(HostId victim);
  [[nodiscard]] std::optional<HostId> leader_host() const;
  [[nodiscard]] bool pause(HostId host);
  [[nodiscard]] bool pause_coordinator();
  [[nodiscard]] bool lose_disk();
  [[nodiscard]] bool slow_disk();
  [[nodiscard]] bool fail_sync();
  template <bool both>  // directions
  [[nodiscard]] bool cut_link();
  [[nodiscard]] bool cut_neighbours();
  [[nodiscard]] bool cut_router_from_leader();
  [[nodiscard]] bool cut_router_from_node();
  [[nodiscard]] bool cut_router_from_coordinators();
  [[nodiscard]] bool isolate_router();
  [[nodiscard]] bool cut_server_from_peers();
  [[nodiscard]] bool cut_from_peers(HostId host, Micros length);
  [[nodiscard]] bool isolate_host();
  [[nodiscard]] bool isolate(HostId host, Micros length);
  [[nodiscard]] bool part_network();
  [[nodiscard]] bool cut_off_coordinators();
  [[nodiscard]] bool lose_chain();
  [[nodiscard]] bool lose_coordinators();
  [[nodiscard]] HostId any_with_a_clock();
  [[nodiscard]] bool step_wall_clock();
  [[nodiscard]] bool drift_clock();
  [[nodiscard]] bool cut_replies();
  [[nodiscard]] bool kill_router();
  [[nodiscard]] bool pause_router();
  [[nodiscard]] bool kill_client();
  [[nodiscard]] bool pause_client();

  void cut_for(HostId from, HostId to, bool both, Micros length);
  [[nodiscard]] std::optional<HostId> disturb_a_node(Micros length);  // nullopt: that may lose something
  // A fault of a router also hits the node in its process. These two return false if that may lose something.
  [[nodiscard]] bool disturb_router(HostId router, Micros length);
  [[nodiscard]] bool cut_router(HostId router, HostId to, bool both, Micros length);
  void disturb(HostId host, Micros length);
  [[nodiscard]] Micros up_to(Micros most);
  [[nodiscard]] HostId any(const std::vector<HostId>& hosts);
  void restart_later(HostId host);
  [[nodiscard]] const node::Node* node_with_newest_table() const;  // the node with the newest table
  // may_lose(): every chain keeps a healthy member without this node. may_disturb(): no chain is lost when this node's
  // lease lapses.
  [[nodiscard]] bool may_lose(HostId node) const;
  [[nodiscard]] bool may_disturb(HostId node) const;
  [[nodiscard]] bool may_disturb_all(const std::vector<HostId>& hosts) const;
  [[nodiscard]] bool holds_in_all_tables(
      const std::function<bool(const std::vector<protocol::TableRange>&)>& holds) const;
  [[nodiscard]] bool healthy(HostId node) const;
  void kill(HostId node);
  void lose_disk_of(HostId coordinator);
  [[nodiscard]] std::vector<MemberId> alive() const;  // running members
  [[nodiscard]] Micros command_time(HostId node);

  World& world_;
  Hosts& hosts_;
  bool on_ = false;
  bool lost_a_chain_ = false;
  bool lost_coordinators_ = false;
  std::optional<HostId> odd_clock_;  // of a coordinator, that was set wrong by a day
  LastWords last_words_;
  std::set<HostId> asked_to_end_;
  std::set<HostId> copied_names_;
  std::vector<LeaseHistory> lease_histories_;   // by host
  std::vector<node::Chains::View> slow_slots_;  // by host: its view of the slot for slow commands after its last turn
};

}  // namespace chainring::sim
