// The processes of a simulated cluster: coordinators with their disks, nodes, routers, clients and an operator. Creates
// their hosts in a world, and gives access to them.
//
// Thread-safety: none. The world and the notebook are not owned and outlive it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/settings/settings.h"
#include "session/client/role_facts.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/clients/listening_client.h"
#include "tests/sim/clients/memory_client.h"
#include "tests/sim/clients/node_client.h"
#include "tests/sim/clients/operator.h"
#include "tests/sim/clients/queue_client.h"
#include "tests/sim/clients/spanning_client.h"
#include "tests/sim/world.h"
#include "tests/support/sim_disk.h"

// The headers of the roles compile slowly, so only the files that look into a role include them.
namespace chainring {
class RolePair;
}
namespace chainring::coordinator {
class Coordinator;
class RingState;
}  // namespace chainring::coordinator
namespace chainring::node {
class Node;
}

namespace chainring::sim {

struct Shape {
  size_t nodes = 4;
  size_t founders = 3;        // number of nodes that the first table waits for
  size_t nodes_per_host = 0;  // as failure domains; 0: all are on one
  bool are_workers = false;   // those of one machine are the workers of one node, which counts as one founder
  size_t zones = 0;           // machine m is in zone m % zones; 0: there are none
  size_t coordinators = 3;
  size_t routers = 2;
  size_t inner_routers = 0;  // so many of them run inside nodes: router i in the first node of machine i
  size_t clients = 4;
  size_t node_clients = 2;        // clients that are connected to nodes
  size_t spanning_clients = 2;    // clients of routers whose transactions are over several slots
  size_t expiry_clients = 0;      // the same, on keys that expire soon
  size_t queue_clients = 0;       // clients of routers that wait in blocking commands
  size_t listening_clients = 0;   // clients of routers that listen to channels, and cache keys
  size_t waiting_clients = 0;     // clients of routers that wait for locks, and make guarded writes
  size_t scripting_clients = 0;   // clients of routers that pipeline scripts
  size_t sibling_clients = 0;     // clients of routers that check commands on several keys
  uint64_t stream_backlog = 0;    // bytes
  bool begins_unsharded = false;  // [one-slot]
  bool switches = false;          // the operator switches sharding off and on
  bool eager_clients = false;
  uint64_t long_per_mille = 0;  // of a thousand calls, how many have long values
  size_t piece_bytes = 0;       // of changes, so that short ones go in pieces, too; 0: as in production
  bool evicts = false;          // nodes give up keys, since they lack memory now and then
  std::vector<std::string> evictable_prefixes = {};  // for evict-only; empty: all keys
  bool flushes = false;                              // clients flush the whole cache now and then
  bool slow_commands = false;                        // some commands keep their nodes busy for seconds
  // The default; with so few requests at once hardly any read then goes to another member.
  bool reads_keep_to_heads = false;
  Millis repair_after = 60'000;  // the default
  uint64_t maxmemory = 0;        // of each node; 0: no limit
  bool saves = false;            // nodes have disks
  bool logs = false;             // nodes write append-only logs; REQUIRES: saves
  bool syncs = false;            // they have `appendfsync always`; REQUIRES: logs
  bool router_disks = false;     // routers have disks even without `saves`
  bool replies_loading = false;  // routers have `outage-reply loading`
  bool empty_on_loss = false;
  bool snapshots_often = true;   // coordinators do; otherwise as seldom as by default
  Millis lease = 0;              // 0: the default
  bool has_peer_secret = false;  // without one, there can be no users
  int64_t stop_within = 0;       // seconds
  uint64_t copy_rate = 0;        // bytes per second; 0: no limit
  bool splits_commands = false;  // [split-commands]
  bool splits_flushes = false;   // too
  int64_t node_memory = 0;       // the limit from which `maxmemory auto` follows; 0: none
  int64_t router_memory = 0;     // the same
  size_t socket_bytes = 0;       // see World::limit_sockets()
  Release release = {};          // that all servers have at first
  // Changes what the system gives to the node or router of this name, at each of its starts. It may be empty.
  std::function<void(std::string_view name, session::RoleFacts&)> adapt_facts = {};
};

inline constexpr Micros kDiskJobTakes = 300;                     // usually, on average
inline constexpr uint64_t kLogWaitingBytes = uint64_t{2} << 20;  // so that a stalled disk reaches the limit
inline constexpr uint16_t kSecondNodePort = 8997;                // of the node that add_second_node() makes

// How fast a host's disk is.
struct DiskPace {
  Micros job_takes = kDiskJobTakes;  // on average
  Micros stalled_until = 0;
};

// A coordinator, a node or a router, as its clients see it.
struct Endpoint {
  HostId host = 0;
  std::string name;
  uint16_t port = 0;
};

class Hosts {
 public:
  Hosts(World& world, const Shape& shape, Notebook& notebook, const Micros& world_time);

  [[nodiscard]] const Shape& shape() const { return shape_; }
  [[nodiscard]] bool is_always_sharded() const { return !shape_.begins_unsharded && !shape_.switches; }
  // slots_in_use(), and the one slot of a cluster that may be unsharded.
  [[nodiscard]] std::vector<Slot> watched_slots() const;
  // The key's slot by this node's map, if no rule gives it a tag. REQUIRES: the node runs.
  [[nodiscard]] Slot slot_at(HostId host, std::string_view key) const;
  [[nodiscard]] const std::vector<HostId>& coordinators() const { return coordinators_; }
  [[nodiscard]] const std::vector<HostId>& nodes() const { return nodes_; }
  // The host of a router inside a node is that of the node.
  [[nodiscard]] const std::vector<HostId>& routers() const { return routers_; }
  [[nodiscard]] const std::vector<HostId>& clients() const { return clients_; }
  [[nodiscard]] const std::vector<HostId>& node_clients() const { return node_clients_; }
  [[nodiscard]] const std::vector<HostId>& spanning_clients() const { return spanning_clients_; }
  [[nodiscard]] const std::vector<HostId>& expiry_clients() const { return expiry_clients_; }
  [[nodiscard]] const std::vector<HostId>& scripting_clients() const { return scripting_clients_; }
  [[nodiscard]] const std::vector<HostId>& queue_clients() const { return queue_clients_; }
  [[nodiscard]] const std::vector<HostId>& listening_clients() const { return listening_clients_; }
  [[nodiscard]] const std::vector<HostId>& memory_clients() const { return memory_clients_; }
  [[nodiscard]] const std::vector<HostId>& waiting_clients() const { return waiting_clients_; }
  [[nodiscard]] const std::vector<HostId>& sibling_clients() const { return sibling_clients_; }
  // All kinds but the first two.
  [[nodiscard]] std::vector<RouterClient*> router_clients() const;
  [[nodiscard]] HostId operator_host() const { return operator_; }
  [[nodiscard]] HostId end() const { return operator_ + 1; }  // hosts are numbered from 0
  // Adds the rescuer, which runs only when the cluster has lost its coordinators. `founded` is called when there is a
  // new group. Its host comes after all others.
  [[nodiscard]] HostId add_recovery_operator(std::function<void()> founded);
  // Adds the host of a second node, which has the name of another one and runs only now and then. It comes after all
  // others, too.
  void add_second_node();
  [[nodiscard]] HostId second_node() const { return second_node_; }
  // Adds the host of a peer::ExitNotifier, and does not start it. It comes after all others, too.
  [[nodiscard]] HostId add_parent();
  // The name of the second node from its next start on.
  void name_second_node(HostId after) { second_name_ = world_.name(after); }
  [[nodiscard]] bool is_node(HostId host) const {
    return !nodes_.empty() && nodes_[0] <= host && host <= nodes_.back();
  }
  [[nodiscard]] bool is_coordinator(HostId host) const { return host <= coordinators_.back(); }
  [[nodiscard]] bool is_server(HostId host) const {
    return host <= nodes_.back() + routers_.size() - shape_.inner_routers;
  }
  // Whether the host runs a node with a router inside.
  [[nodiscard]] bool is_pair(HostId host) const { return host < inner_ports_.size() && inner_ports_[host] != 0; }
  [[nodiscard]] uint16_t inner_router_port(HostId host) const { return is_pair(host) ? inner_ports_[host] : 0; }

  // Machines and zones count from 0. Machine m has Shape::nodes_per_host nodes, and the coordinator and the router with
  // the index m if these exist. Clients are on no machine. REQUIRES: Shape::nodes_per_host > 0.
  static constexpr size_t kNoMachine = SIZE_MAX;
  [[nodiscard]] size_t machine_of(HostId host) const;
  [[nodiscard]] std::vector<HostId> on_machine(size_t machine) const;
  [[nodiscard]] std::vector<HostId> in_zone(size_t zone) const;  // REQUIRES: Shape::zones > 0
  [[nodiscard]] std::vector<HostId> servers() const;             // of all coordinators, nodes and routers
  [[nodiscard]] std::vector<Endpoint> endpoints() const;         // in this order; a pair has two
  // Kills the processes of a machine. Nobody gets a reset from it until the paths are healed.
  void cut_power(size_t machine);

  [[nodiscard]] const std::string& name(HostId host) const { return world_.name(host); }
  [[nodiscard]] uint16_t router_port(size_t router) const;  // `router` counts from 0

  // The process on this host; nullptr while none runs. REQUIRES: the host is of that kind.
  [[nodiscard]] const node::Node* node(HostId host) const;
  [[nodiscard]] const coordinator::Coordinator* coordinator(HostId host) const;
  [[nodiscard]] const Process* router(HostId host) const;
  [[nodiscard]] RolePair* pair(HostId host) const;
  [[nodiscard]] Client* client(HostId host) const;
  [[nodiscard]] NodeClient* node_client(HostId host) const;
  [[nodiscard]] ListeningClient* listening_client(HostId host) const;
  [[nodiscard]] Operator* the_operator() const;

  // The lowest cluster version that a role on this host knows. REQUIRES: its process runs.
  [[nodiscard]] WireVersion cluster_version(HostId host) const;
  // The reads that the present process has answered by a call [local-read]. It is 0 unless a pair runs on the host.
  [[nodiscard]] uint64_t local_reads(HostId host) const;

  [[nodiscard]] const node::Node* node_of(MemberId member) const;  // nullptr when the node is down
  [[nodiscard]] const coordinator::Coordinator* leader() const;    // nullptr while no coordinator leads
  // Whether all coordinators run and vote, as far as each of them knows.
  [[nodiscard]] bool group_is_whole() const;
  // Coordinators that start with an empty disk from now on found no group by themselves: they wait for RING RECOVER.
  void let_coordinators_recover() { founding_ = "recover"; }
  [[nodiscard]] testing::SimDisk& disk_of(HostId host) const { return *disks_[host]; }
  // Replaces Shape::maxmemory for this node, from its next start on.
  void set_maxmemory(HostId node, uint64_t bytes) { maxmemories_[node] = bytes; }
  // How long each job of the host's disk takes from now on, on average.
  void set_disk_time(HostId host, Micros time = kDiskJobTakes);
  // The jobs that the host's disk gets from now on wait until this time has passed.
  void stall_disk(HostId host, Micros length);

 private:
  // Hosts of one kind: "n1", "n2", ... on ports that follow each other.
  struct Row {
    std::string_view prefix;
    size_t first_number = 1;
    uint16_t first_port = 0;
    size_t count = 0;
    bool has_own_clock = false;  // with drift; clients use the world's clock
    size_t workers = 1;          // with more, the names are "n1-1", "n1-2", ...
  };
  // `factory_of(i, name, port)` makes the World::Factory of one.
  template <class FactoryOf>
  std::vector<HostId> add(const Row& row, FactoryOf&& factory_of);
  void add_coordinators(const Shape& shape);
  std::vector<HostId> add_processes(Role role, const Row& row);
  void add_routers();
  [[nodiscard]] session::RoleFacts facts_of(HostId host, const Settings& own) const;
  [[nodiscard]] std::unique_ptr<node::Node> make_node(const Settings& own, Transport& transport, Random& random,
                                                      Log& log, session::RoleFacts facts) const;
  [[nodiscard]] std::unique_ptr<Process> make_pair(HostId host, Settings of_node, Transport& transport, Random& random,
                                                   Log& log) const;
  template <class Runs>
  std::vector<HostId> add_clients(const Row& row, typename Runs::Plan plan, Notebook& notebook,
                                  const Micros& world_time);
  void add_operator(const Shape& shape);
  [[nodiscard]] Settings settings(Role role, const std::string& name, uint16_t port) const;

  World& world_;
  const Shape shape_;
  std::vector<HostId> expiry_clients_, waiting_clients_, scripting_clients_;
  std::vector<HostId> coordinators_, nodes_, routers_, clients_, node_clients_, spanning_clients_, queue_clients_,
      listening_clients_, memory_clients_;  // the coordinators have the lowest numbers
  std::vector<HostId> sibling_clients_;
  HostId operator_ = 0;
  HostId second_node_ = 0;
  std::string second_name_;
  std::string founding_ = "new";
  std::vector<std::unique_ptr<testing::SimDisk>> disks_;  // by host
  std::vector<DiskPace> disk_paces_;                      // by host
  std::vector<uint16_t> inner_ports_;                     // by host: the port of the router inside, or 0
  std::map<HostId, uint64_t> maxmemories_;
  std::string coordinator_list_;
};

}  // namespace chainring::sim
