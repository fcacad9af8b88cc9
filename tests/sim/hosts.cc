#include "tests/sim/hosts.h"

#include "tests/sim/clients/scripting_client.h"

#include <algorithm>
#include <array>
#include <numeric>

#include "base/check.h"
#include "base/settings/worker_name.h"
#include "base/text.h"
#include "base/world/role_pair.h"
#include "coordinator/coordinator.h"
#include "node/node.h"
#include "peer/exit_notifier.h"
#include "raft/configuration.h"
#include "router/make_router.h"
#include "tests/sim/clients/expiry_client.h"
#include "tests/sim/clients/recovery_operator.h"
#include "tests/sim/clients/sibling_client.h"
#include "tests/sim/clients/waiting_client.h"

namespace chainring::sim {
namespace {

constexpr uint16_t kRouterPorts = 7379;
constexpr uint16_t kNodePorts = 7401;
constexpr uint16_t kCoordinatorPorts = 7301;
constexpr uint16_t kClientPorts = 9000;
constexpr uint16_t kOperatorPort = 8999;
constexpr uint16_t kRescuerPort = 8998;
constexpr uint16_t kManyRouterPorts = 6000;  // for more routers than fit below kNodePorts
constexpr uint16_t kParentPort = 8996;
constexpr int32_t kUsualDriftPpm = 50;

void must(const Status& status) { ASSERT(status.ok(), "the simulator's settings are valid"); }

uint16_t port_from(uint16_t first, size_t i) { return static_cast<uint16_t>(first + i); }

int32_t usual_drift(Random& random) { return static_cast<int32_t>(random.below(2 * kUsualDriftPpm)) - kUsualDriftPpm; }

std::vector<Address> addresses_from(uint16_t first_port, size_t count) {
  std::vector<Address> addresses;
  for (size_t i = 0; i < count; ++i) addresses.push_back({"127.0.0.1", port_from(first_port, i)});
  return addresses;
}

// Each job takes a while. Those of a process that is gone are not done. A coordinator is woken after each.
class SlowDisk final : public BackgroundDisk, public std::enable_shared_from_this<SlowDisk> {
 public:
  SlowDisk(World& world, Disk& disk, const DiskPace& pace, HostId host, bool is_of_coordinator)
      : world_(world), disk_(disk), pace_(pace), host_(host), is_of_coordinator_(is_of_coordinator) {}

 private:
  void enqueue(std::shared_ptr<Job> job) override {
    const uint64_t takes = world_.random().below(2 * static_cast<uint64_t>(pace_.job_takes));
    free_at_ = std::max({free_at_, world_.now(), pace_.stalled_until}) + static_cast<Micros>(takes);
    world_.at(free_at_, [weak = weak_from_this(), due = std::move(job)] {
      if (const auto self = weak.lock()) self->run(*due);
    });
  }
  void run(Job& job) {
    if (is_of_coordinator_ && !world_.running(host_)) return;
    job.run(disk_);
    // As in the event loop, the process of a node gets a turn only if it says then that one is due.
    const Process* const woken = job.kind == Kind::awaited ? world_.process(host_) : nullptr;
    if (is_of_coordinator_ || (woken != nullptr && woken->next_wake() <= world_.local_now(host_).mono))
      world_.wake(host_);
  }

  World& world_;
  Disk& disk_;
  const DiskPace& pace_;
  const HostId host_;
  const bool is_of_coordinator_;
  Micros free_at_ = 0;
};

// An inner router is left out of the iterations in which it has nothing to do, while its sockets go on sending. So
// [always-woken] is checked after each of its own turns, as for a separate router.
class CheckedAfterTurn final : public Process {
 public:
  explicit CheckedAfterTurn(std::unique_ptr<Process> role) : role_(std::move(role)) {}

  void turn(Now now, std::span<const NetEvent> events) override {
    role_->turn(now, events);
    if (overslept_.empty()) overslept_ = role_->overslept();
  }
  [[nodiscard]] std::string_view overslept() const override { return overslept_; }

  [[nodiscard]] Status start(Now now) override { return role_->start(now); }
  [[nodiscard]] Micros next_wake() const override { return role_->next_wake(); }
  void request_stop(Now now) override { role_->request_stop(now); }
  [[nodiscard]] bool finished() const override { return role_->finished(); }
  [[nodiscard]] Status outcome() const override { return role_->outcome(); }
  void metrics(Now now, MetricsWriter& out) const override { role_->metrics(now, out); }
  [[nodiscard]] Status health(Now now) const override { return role_->health(now); }
  [[nodiscard]] Status readiness(Now now) const override { return role_->readiness(now); }

 private:
  const std::unique_ptr<Process> role_;
  std::string_view overslept_;
};

}  // namespace

Hosts::Hosts(World& world, const Shape& shape, Notebook& notebook, const Micros& world_time)
    : world_(world), shape_(shape), disk_paces_(shape.coordinators + shape.nodes + shape.routers) {
  for (size_t i = 0; i < shape.coordinators; ++i) {
    append_text(coordinator_list_, i == 0 ? "" : ",", "c", i + 1, "=127.0.0.1:", port_from(kCoordinatorPorts, i));
  }
  world.limit_sockets(shape.socket_bytes);
  add_coordinators(shape);
  nodes_ = add_processes(kNodeRole, {.prefix = "n",
                                     .first_port = kNodePorts,
                                     .count = shape.nodes,
                                     .has_own_clock = true,
                                     .workers = shape.are_workers ? shape.nodes_per_host : 1});
  add_routers();
  for (const HostId host : servers()) world.install(host, shape.release);
  clients_ = add_clients<Client>({.prefix = "client", .first_port = kClientPorts, .count = shape.clients},
                                 {.routers = addresses_from(router_port(0), shape.routers),
                                  .long_per_mille = shape.long_per_mille,
                                  .flushes = shape.flushes,
                                  .slow_commands = shape.slow_commands,
                                  .eager = shape.eager_clients},
                                 notebook, world_time);
  node_clients_ = add_clients<NodeClient>(
      {.prefix = "client",
       .first_number = shape.clients + 1,
       .first_port = port_from(kClientPorts, shape.clients),
       .count = shape.node_clients},
      {.nodes = addresses_from(kNodePorts, shape.nodes), .long_per_mille = shape.long_per_mille}, notebook, world_time);
  // FLUSHALL is not atomic over slots, and would be seen in the sums.
  spanning_clients_ = add_clients<SpanningClient>(
      {.prefix = "client",
       .first_number = shape.clients + shape.node_clients + 1,
       .first_port = port_from(kClientPorts, shape.clients + shape.node_clients),
       .count = shape.flushes ? 0 : shape.spanning_clients},
      {.routers = addresses_from(router_port(0), shape.routers), .slow_commands = shape.slow_commands}, notebook,
      world_time);
  const auto add_router_clients = [&]<class Runs>(size_t count, std::vector<HostId>& row) {
    const size_t before = clients_.size() + node_clients_.size() + router_clients().size();
    row = add_clients<Runs>(
        {.prefix = "client", .first_number = before + 1, .first_port = port_from(kClientPorts, before), .count = count},
        {.routers = addresses_from(router_port(0), shape.routers)}, notebook, world_time);
  };
  add_router_clients.operator()<QueueClient>(shape.flushes ? 0 : shape.queue_clients, queue_clients_);
  add_router_clients.operator()<ListeningClient>(shape.listening_clients, listening_clients_);
  add_router_clients.operator()<ExpiryClient>(shape.flushes ? 0 : shape.expiry_clients, expiry_clients_);
  add_router_clients.operator()<WaitingClient>(shape.flushes ? 0 : shape.waiting_clients, waiting_clients_);
  add_router_clients.operator()<ScriptingClient>(shape.flushes ? 0 : shape.scripting_clients, scripting_clients_);
  add_router_clients.operator()<SiblingClient>(shape.sibling_clients, sibling_clients_);
  for (size_t i = 0; i < shape.nodes && shape.evicts; ++i) {
    const size_t before = clients_.size() + node_clients_.size() + router_clients().size();
    const std::vector<HostId> added = add_clients<MemoryClient>(
        {.prefix = "client", .first_number = before + 1, .first_port = port_from(kClientPorts, before), .count = 1},
        {.routers = {{"127.0.0.1", port_from(kNodePorts, i)}}, .think_most = 400 * kMicrosPerMilli}, notebook,
        world_time);
    memory_clients_.push_back(added.front());
  }
  notebook.memory_is_short = notebook.keys_may_go = shape.evicts;
  notebook.may_be_loading = shape.replies_loading;
  notebook.splits_commands = shape.splits_commands;
  add_operator(shape);
}

std::vector<Slot> Hosts::watched_slots() const {
  std::vector<Slot> slots = slots_in_use();
  if (!is_always_sharded()) slots.push_back(protocol::kHomeSlot);
  return slots;
}

Slot Hosts::slot_at(HostId host, std::string_view key) const {
  const protocol::Placement& placement = node(host)->table().placement();
  return placement.has_home() ? placement.slot_of(key) : protocol::slot_of(key);
}

uint16_t Hosts::router_port(size_t router) const {
  return port_from(kRouterPorts + shape_.routers <= kNodePorts ? kRouterPorts : kManyRouterPorts, router);
}

size_t Hosts::machine_of(HostId host) const {
  if (is_coordinator(host)) return host;
  if (is_node(host)) return (host - nodes_.front()) / shape_.nodes_per_host;
  const auto found = std::ranges::find(routers_, host);
  return found == routers_.end() ? kNoMachine : static_cast<size_t>(found - routers_.begin());
}

std::vector<HostId> Hosts::on_machine(size_t machine) const {
  std::vector<HostId> hosts = servers();
  std::erase_if(hosts, [&](HostId host) { return machine_of(host) != machine; });
  return hosts;
}

std::vector<HostId> Hosts::in_zone(size_t zone) const {
  std::vector<HostId> hosts = servers();
  std::erase_if(hosts, [&](HostId host) { return machine_of(host) % shape_.zones != zone; });
  return hosts;
}

std::vector<HostId> Hosts::servers() const {
  std::vector<HostId> hosts(coordinators_.size() + nodes_.size() + routers_.size() - shape_.inner_routers);
  std::iota(hosts.begin(), hosts.end(), HostId{0});
  return hosts;
}

std::vector<Endpoint> Hosts::endpoints() const {
  std::vector<Endpoint> all;
  for (HostId host = 0; host <= nodes_.back(); ++host) all.push_back({host, name(host), world_.port(host)});
  for (size_t i = 0; i < routers_.size(); ++i) all.push_back({routers_[i], concat("r", i + 1), router_port(i)});
  return all;
}

void Hosts::cut_power(size_t machine) {
  for (const HostId host : on_machine(machine)) {
    for (const HostId other : servers()) world_.cut(host, other, true);
    world_.kill(host);
    disk_of(host).crash(world_.random());
  }
}

void Hosts::set_disk_time(HostId host, Micros time) {
  disk_paces_[host].job_takes = time;
  world_.note_harm(Harm::disk, host, time > kDiskJobTakes);
}

void Hosts::stall_disk(HostId host, Micros length) {
  disk_paces_[host].stalled_until = world_.now() + length;
  if (length > 0) world_.note_harm_for(Harm::disk, host, length);
}

Settings Hosts::settings(Role role, const std::string& name, uint16_t port) const {
  Settings settings(role);
  must(settings.set(Setting::name, name));
  must(settings.set(Setting::port, concat(port)));
  must(settings.set(Setting::coordinators, coordinator_list_));
  if (shape_.has_peer_secret) must(settings.set(Setting::peer_secret, "the secret of the simulated peers"));
  must(settings.set(Setting::stop_within, concat(shape_.stop_within)));
  must(settings.set(Setting::stream_backlog, concat(shape_.stream_backlog)));
  if (role == kNodeRole) must(settings.set(Setting::copy_rate, concat(shape_.copy_rate)));
  if (shape_.lease != 0) {
    must(settings.set(Setting::lease_ms, concat(shape_.lease)));
    must(
        settings.set(Setting::request_timeout_ms, concat(shape_.lease + settings.number(Setting::request_timeout_ms))));
  }
  if (role == kRouterRole && !shape_.reads_keep_to_heads) must(settings.set(Setting::read_locality, "0"));
  if (role == kRouterRole && shape_.replies_loading) must(settings.set(Setting::outage_reply, "loading"));
  if (role == kRouterRole && shape_.splits_commands) {
    must(settings.set(Setting::split_commands,
                      concat("del,exists,mget,mset,touch,unlink", shape_.splits_flushes ? ",flushall,flushdb" : "")));
  }
  if (role == kRouterRole && shape_.listening_clients > 0) must(settings.set(Setting::notify_keyspace_events, "K$"));
  if (role == kNodeRole) must(settings.set(Setting::maxmemory, concat(shape_.maxmemory)));
  const int64_t memory = role == kNodeRole ? shape_.node_memory : shape_.router_memory;
  if (role != kCoordinatorRole && memory != 0) {
    settings.set_system_memory({.bytes = memory, .is_cgroup_limit = true});
    must(settings.set(Setting::maxmemory, "auto"));
  }
  if (role == kNodeRole && !shape_.saves) must(settings.set(Setting::save_on_stop, "no"));
  if (role == kNodeRole && shape_.logs) {
    must(settings.set(Setting::appendonly, "yes"));
    if (shape_.syncs) must(settings.set(Setting::appendfsync, "always"));
    must(settings.set(Setting::auto_aof_rewrite_min_size, "65536"));
  }
  if (role == kNodeRole && shape_.evicts) must(settings.set(Setting::maxmemory_policy, "allkeys-random"));
  if (role == kNodeRole && !shape_.evictable_prefixes.empty())
    must(settings.set(Setting::evict_only, concat("prefix=", join_with(",prefix=", shape_.evictable_prefixes))));
  if (role == kNodeRole && shape_.are_workers) must(settings.set(Setting::workers, concat(shape_.nodes_per_host)));
  const auto place_on = [&](size_t machine) {
    must(settings.set(Setting::failure_host, concat("host", machine)));
    if (shape_.zones > 0) must(settings.set(Setting::failure_zone, concat("zone", machine % shape_.zones)));
  };
  if (role == kNodeRole && shape_.nodes_per_host > 0) place_on((port - kNodePorts) / shape_.nodes_per_host);
  const bool has_placed_pairs = shape_.inner_routers > 0 && shape_.nodes_per_host > 0;
  if (role == kRouterRole && (shape_.zones > 0 || shape_.are_workers || has_placed_pairs))
    place_on(port - router_port(0));
  return settings;
}

template <class FactoryOf>
std::vector<HostId> Hosts::add(const Row& row, FactoryOf&& factory_of) {
  std::vector<HostId> added;
  for (size_t i = 0; i < row.count; ++i) {
    const std::string parent = concat(row.prefix, row.first_number + i / row.workers);
    const std::string name = row.workers == 1 ? parent : worker_name(parent, static_cast<int>(i % row.workers) + 1);
    const uint16_t port = port_from(row.first_port, i);
    const int32_t drift = row.has_own_clock ? usual_drift(world_.random()) : 0;
    added.push_back(world_.add_host(name, port, factory_of(i, name, port), drift));
  }
  return added;
}

void Hosts::add_coordinators(const Shape& shape) {
  const Row row = {.prefix = "c", .first_port = kCoordinatorPorts, .count = shape.coordinators, .has_own_clock = true};
  coordinators_ = add(row, [&](HostId host, const std::string& name, uint16_t port) {
    testing::SimDisk* const disk = disks_.emplace_back(std::make_unique<testing::SimDisk>()).get();
    Settings own = settings(kCoordinatorRole, name, port);
    must(own.set(Setting::initial_nodes, concat(shape.founders)));
    if (shape.snapshots_often) must(own.set(Setting::snapshot_entries, "100"));
    must(own.set(Setting::repair_after_ms, concat(shape.repair_after)));
    if (shape.begins_unsharded) must(own.set(Setting::sharding, "no"));
    if (shape.empty_on_loss) must(own.set(Setting::on_loss, "empty"));
    // The factory outlives the process, and keeps its two threads.
    return [this, own, disk, host, threads = std::array<std::shared_ptr<SlowDisk>, 2>()](
               Transport& transport, Random& random, Log& log) mutable {
      must(own.set(Setting::founding, founding_));
      for (auto& thread : threads) thread = std::make_shared<SlowDisk>(world_, *disk, disk_paces_[host], host, true);
      return std::make_unique<coordinator::Coordinator>(
          own, transport, raft::ReplicaDisks{*disk, *threads[0], *threads[1]}, random, log);
    };
  });
}

std::vector<HostId> Hosts::add_processes(Role role, const Row& row) {
  return add(row, [&](size_t, const std::string& name, uint16_t port) {
    const HostId host = disks_.size();
    disks_.push_back(std::make_unique<testing::SimDisk>());
    return [this, host, own = settings(role, name, port)](Transport& transport, Random& random,
                                                          Log& log) mutable -> std::unique_ptr<Process> {
      if (maxmemories_.contains(host)) must(own.set(Setting::maxmemory, concat(maxmemories_.at(host))));
      if (is_pair(host)) return make_pair(host, own, transport, random, log);
      if (is_node(host)) return make_node(own, transport, random, log, facts_of(host, own));
      return router::make_router(own, transport, random, log, facts_of(host, own));
    };
  });
}

void Hosts::add_routers() {
  const size_t inner = shape_.inner_routers;
  inner_ports_.resize(disks_.size());
  for (size_t i = 0; i < inner; ++i) {
    const HostId host = routers_.emplace_back(nodes_.at(i * std::max<size_t>(shape_.nodes_per_host, 1)));
    inner_ports_[host] = router_port(i);
    world_.add_port(host, router_port(i));
  }
  const std::vector<HostId> separate = add_processes(kRouterRole, {.prefix = "r",
                                                                   .first_number = inner + 1,
                                                                   .first_port = router_port(inner),
                                                                   .count = shape_.routers - inner,
                                                                   .has_own_clock = true});
  routers_.insert(routers_.end(), separate.begin(), separate.end());
}

session::RoleFacts Hosts::facts_of(HostId host, const Settings& own) const {
  session::RoleFacts facts;
  if (shape_.saves || (shape_.router_disks && own.role() == kRouterRole))
    facts.disk = std::make_shared<SlowDisk>(world_, disk_of(host), disk_paces_[host], host, false);
  if (shape_.adapt_facts) shape_.adapt_facts(own.text(Setting::name), facts);
  return facts;
}

std::unique_ptr<node::Node> Hosts::make_node(const Settings& own, Transport& transport, Random& random, Log& log,
                                             session::RoleFacts facts) const {
  auto process = std::make_unique<node::Node>(own, transport, random, log, std::move(facts));
  if (shape_.piece_bytes != 0) process->set_piece_bytes(shape_.piece_bytes);
  process->set_log_waiting_bytes(kLogWaitingBytes);
  return process;
}

std::unique_ptr<Process> Hosts::make_pair(HostId host, Settings of_node, Transport& transport, Random& random,
                                          Log& log) const {
  const std::string router_name = concat("r", inner_ports_[host] - router_port(0) + 1);
  Settings of_router = settings(kRouterRole, router_name, inner_ports_[host]);
  if (shape_.stop_within > 1) {  // the roles stop one after the other, so they share that time
    must(of_router.set(Setting::stop_within, "1"));
    must(of_node.set(Setting::stop_within, concat(shape_.stop_within - 1)));
  }
  auto both = std::make_unique<RolePair>(transport, Address{"127.0.0.1", 0});
  session::RoleFacts node_facts = facts_of(host, of_node);
  node_facts.stop_pair = [stopped = both.get()] { stopped->stop_after_turn(); };
  auto outer = make_node(of_node, both->sides().node(), random, log, std::move(node_facts));
  session::RoleFacts router_facts = facts_of(host, of_router);
  router_facts.local_node = outer.get();
  auto inner = router::make_router(of_router, both->sides().router(), random, world_.log_of(router_name),
                                   std::move(router_facts));
  both->set_roles(std::move(outer), std::make_unique<CheckedAfterTurn>(std::move(inner)));
  return both;
}

template <class Runs>
std::vector<HostId> Hosts::add_clients(const Row& row, typename Runs::Plan plan, Notebook& notebook,
                                       const Micros& world_time) {
  return add(row, [&](size_t i, const std::string&, uint16_t) {
    plan.id = row.first_number + i;
    return [plan, &notebook, &world_time](Transport& transport, Random& random, Log&) {
      return std::make_unique<Runs>(plan, notebook, world_time, transport, random);
    };
  });
}

void Hosts::add_operator(const Shape& shape) {
  Operator::Plan plan;
  plan.routers = addresses_from(router_port(0), shape.routers);
  for (const HostId host : nodes_) plan.nodes.push_back(world_.name(host));
  plan.switches = shape.switches;
  plan.begins_unsharded = shape.begins_unsharded;
  operator_ = world_.add_host(
      "operator", kOperatorPort,
      [plan](Transport& transport, Random& random, Log&) {
        return std::make_unique<Operator>(plan, transport, random);
      },
      0);
}

HostId Hosts::add_recovery_operator(std::function<void()> founded) {
  RecoveryOperator::Plan plan;
  plan.nodes = addresses_from(kNodePorts, nodes_.size());
  plan.coordinators = addresses_from(kCoordinatorPorts, coordinators_.size());
  plan.lives = [this](size_t node) { return world_.running(nodes_[node]); };
  plan.founded = std::move(founded);
  return world_.add_host(
      "rescuer", kRescuerPort,
      [plan](Transport& transport, Random&, Log&) { return std::make_unique<RecoveryOperator>(plan, transport); }, 0);
}

void Hosts::add_second_node() {
  second_node_ = world_.add_host(
      "second node", kSecondNodePort,
      [this](Transport& transport, Random& random, Log& log) {
        return std::make_unique<node::Node>(settings(kNodeRole, second_name_, kSecondNodePort), transport, random, log);
      },
      0);
}

HostId Hosts::add_parent() {
  return world_.add_host(
      "parent", kParentPort,
      [own = settings(kNodeRole, "parent", kParentPort)](Transport& transport, Random& random, Log&) {
        return std::make_unique<peer::ExitNotifier>(own, transport, random);
      },
      0);
}

// The kind of a host's process is known from its creation. These functions are called at every turn, so they cast
// without a check.
const node::Node* Hosts::node(HostId host) const {
  const bool runs_pair = is_pair(host) && world_.running(host);
  return static_cast<const node::Node*>(runs_pair ? &pair(host)->node() : world_.process(host));
}

const Process* Hosts::router(HostId host) const {
  return is_pair(host) && world_.running(host) ? &pair(host)->router() : world_.process(host);
}

RolePair* Hosts::pair(HostId host) const { return static_cast<RolePair*>(world_.process(host)); }

const coordinator::Coordinator* Hosts::coordinator(HostId host) const {
  return static_cast<const coordinator::Coordinator*>(world_.process(host));
}

Client* Hosts::client(HostId host) const { return static_cast<Client*>(world_.process(host)); }

NodeClient* Hosts::node_client(HostId host) const { return static_cast<NodeClient*>(world_.process(host)); }

ListeningClient* Hosts::listening_client(HostId host) const {
  return static_cast<ListeningClient*>(world_.process(host));
}

std::vector<RouterClient*> Hosts::router_clients() const {
  std::vector<RouterClient*> all;
  for (const HostId host : spanning_clients_) all.push_back(static_cast<SpanningClient*>(world_.process(host)));
  for (const HostId host : expiry_clients_) all.push_back(static_cast<ExpiryClient*>(world_.process(host)));
  for (const HostId host : queue_clients_) all.push_back(static_cast<QueueClient*>(world_.process(host)));
  for (const HostId host : listening_clients_) all.push_back(listening_client(host));
  for (const HostId host : scripting_clients_) all.push_back(static_cast<ScriptingClient*>(world_.process(host)));
  for (const HostId host : memory_clients_) all.push_back(static_cast<MemoryClient*>(world_.process(host)));
  for (const HostId host : sibling_clients_) all.push_back(static_cast<SiblingClient*>(world_.process(host)));
  for (const HostId host : waiting_clients_) all.push_back(static_cast<WaitingClient*>(world_.process(host)));
  return all;
}

Operator* Hosts::the_operator() const { return static_cast<Operator*>(world_.process(operator_)); }

WireVersion Hosts::cluster_version(HostId host) const {
  if (!is_pair(host)) return world_.version(host).current();
  DividedTransport& sides = pair(host)->sides();
  return std::min(sides.node().version().current(), sides.router().version().current());
}

uint64_t Hosts::local_reads(HostId host) const {
  if (!is_pair(host) || !world_.running(host)) return 0;
  constexpr std::string_view kSample = "\nchainring_router_local_reads_total ";
  MetricsWriter metrics;
  router(host)->metrics(world_.local_now(host), metrics);
  std::string_view text = metrics.text();
  text.remove_prefix(text.find(kSample) + kSample.size());
  return parse_uint(text.substr(0, text.find('\n'))).value_or(0);
}

const node::Node* Hosts::node_of(MemberId member) const {
  for (const HostId host : nodes_) {
    const node::Node* running = node(host);
    if (running != nullptr && running->self() == member) return running;
  }
  return nullptr;
}

const coordinator::Coordinator* Hosts::leader() const {
  for (const HostId host : coordinators_) {
    const coordinator::Coordinator* running = coordinator(host);
    if (running != nullptr && running->leads()) return running;
  }
  return nullptr;
}

bool Hosts::group_is_whole() const {
  return std::all_of(coordinators_.begin(), coordinators_.end(), [&](HostId host) {
    const coordinator::Coordinator* one = coordinator(host);
    if (one == nullptr || !one->replica()->founded()) return false;
    const raft::Configuration& group = one->replica()->configuration();
    return group.learners.empty() && group.voters.size() == coordinators_.size() &&
           std::all_of(coordinators_.begin(), coordinators_.end(), [&](HostId other) {
             return coordinator(other) != nullptr && raft::is_voter(group, coordinator(other)->disk_id());
           });
  });
}

}  // namespace chainring::sim
