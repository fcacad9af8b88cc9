#include "tests/sim/faults/outage.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "coordinator/health/witness_book.h"
#include "node/node.h"
#include "tests/sim/faults/timed_writer.h"

namespace chainring::sim {
namespace {

constexpr size_t kOutageZones = 3;  // each has a coordinator and a router
constexpr int64_t kOutageCopies = 3;
constexpr uint16_t kOutageClientPorts = 8100;
constexpr uint64_t kOutageNodeBytes = 4 << 20;
constexpr Millis kZoneRepairAfter = 4000;
constexpr Micros kOutageHandledWithin = 15 * kMicrosPerSecond;
constexpr Micros kHealthyEndBackWithin = 6 * kMicrosPerSecond;
constexpr Micros kWritesMeasuredFor = 3 * kMicrosPerSecond;
constexpr int64_t kKeptKeysPercentLeast = 90;  // backlogs take some memory [missed-records]

// DBSIZE would count the keys twice that are moving to another slot.
int64_t count_distinct(const protocol::ReplyValue& keys) {
  std::set<std::string_view> names;
  for (const protocol::ReplyValue& key : keys.items) names.insert(key.text);
  return std::ssize(names);
}

// Lets the process run only in short slices, independently of all others.
void starve(World& world, HostId host, Millis pause_most, Micros until) {
  for (Micros next = world.now(); next < until;) {
    const Micros pause = world.between(0, pause_most);
    world.at(next, [&world, host, pause] { world.pause(host, pause); });
    next += pause + world.between(1, 200);
  }
}

// A scheduler usually favours the coordinators, which use little CPU time. Then there is a leader to remove nodes.
void starve_all(World& world, const Hosts& hosts) {
  const Millis of_others = world.between(300, 4000) / kMicrosPerMilli;
  const Millis of_coordinators = world.random().percent(75) ? 80 : of_others / 4;
  for (const HostId host : hosts.servers())
    starve(world, host, hosts.is_coordinator(host) ? of_coordinators : of_others, world.now() + kOutageHandledWithin);
}

}  // namespace

void Outage::adapt(Shape& shape, uint64_t seed) {
  const auto kind = static_cast<Kind>(seed % kKinds);
  const uint64_t round = (seed - 1) / kKinds % 4;
  // Of three machines, two cut links leave no healthy one. Without zones, six machines rightly repair a loss.
  const bool is_small = round == 1 && kind != Kind::two_cut_links;
  const bool has_zones = !is_small && (round != 3 || kind == Kind::zone_lost);
  const size_t machines = is_small ? 3 : 6;
  shape = {.nodes = 2 * machines,
           .founders = machines,
           .nodes_per_host = 2,
           .are_workers = true,
           .zones = has_zones ? kOutageZones : 0,
           .coordinators = kOutageZones,
           .routers = kOutageZones,
           .clients = 2,
           .node_clients = 1,
           .spanning_clients = 1,
           .reads_keep_to_heads = shape.reads_keep_to_heads,
           .saves = shape.saves,
           .logs = shape.logs};
  if (kind == Kind::zone_lost) shape.repair_after = kZoneRepairAfter;
}

Outage::Outage(Cluster& cluster)
    : cluster_(cluster),
      world_(cluster.world_),
      hosts_(cluster.hosts_),
      kind_(static_cast<Kind>(cluster.plan_.seed % kKinds)) {}

void Outage::run() {
  hosts_.the_operator()->retire();
  cluster_.duties_.leave_lost_slots(true);
  cluster_.fault_injector_.begin(FaultInjector::Mix::none);
  start_clients();
  fill_cache();
  const uint64_t switches_before = hosts_.the_operator()->switches_to_home();
  const Micros usual = measure_writes();
  const int64_t keys_before = count_distinct(ask(0, {{"KEYS", "*"}}));
  if (keys_before == 0) cluster_.violate("the full cache shows no keys");

  world_.say("outage", concat("kind ", static_cast<int>(kind_), " begins"));
  if (kind_ == Kind::starved) {
    starve_all(world_, hosts_);
  } else if (kind_ <= Kind::other_end_dies) {
    break_links();
  } else {
    break_machines();
  }
  for (const size_t machine : affected_) world_.say("outage", concat("it affects machine ", machine + 1));
  watch_for(kOutageHandledWithin);
  if (kind_ == Kind::slow_link || kind_ == Kind::slow_zone) outwait_move();
  if (kind_ == Kind::other_end_dies) kill_other_end();
  if (kind_ != Kind::starved) {
    copies_least_ = 2;
    check_exclusions();
    check_routers();
    if (const Micros now = measure_writes(); now > 2 * usual)
      cluster_.violate(concat("the p99 of writes at healthy routers has risen from ", usual, " to ", now, " us"));
    const protocol::ReplyValue keys = ask(healthy_router(), {{"KEYS", "*"}});
    // One chain has less memory than the ring, so a full cache evicts keys when the operator brings them home.
    const bool has_same_room = hosts_.the_operator()->switches_to_home() == switches_before;
    const int64_t fitting = has_same_room ? keys_before : keys_before * kOutageCopies / std::ssize(hosts_.nodes());
    if (const int64_t kept = count_distinct(keys); 100 * kept < kKeptKeysPercentLeast * fitting)
      cluster_.violate(concat("the cache had ", keys_before, " keys, and has ", kept, " ", keys.text));
  }

  world_.say("outage", "ends");
  cluster_.fault_injector_.end();
  cluster_.wait(90 * kMicrosPerSecond, "the outage is over, and some copies do not come back", [this] {
    check_chains();
    return machines_out().empty() && cluster_.all_in_place();
  });
  for (const HostId writer : writers_) world_.kill(writer);
}

void Outage::start_clients() {
  uint16_t port = kOutageClientPorts;
  caller_ = world_.add_host(
      "caller", port, [](Transport& transport, Random&, Log&) { return std::make_unique<PipelineCaller>(transport); },
      0);
  for (size_t router = 0; router < hosts_.routers().size(); ++router) {
    const RouterClient::Plan plan = {.id = ++port, .routers = {{"127.0.0.1", hosts_.router_port(router)}}};
    const auto make = [plan, &cluster = cluster_](Transport& transport, Random& random, Log&) {
      return std::make_unique<TimedWriter>(plan, cluster.notebook_, cluster.world_time_, transport, random);
    };
    writers_.push_back(world_.add_host(concat("writer", router + 1), port, make, 0));
  }
  for (HostId host = caller_; host <= writers_.back(); ++host) world_.start(host);
}

// Only old keys with a TTL are evicted, so the histories of the other clients are checked without any excuse.
void Outage::fill_cache() {
  watch_for(kMicrosPerSecond / 2);
  ask(0, {{"CONFIG", "SET", "maxmemory", concat(kOutageNodeBytes), "maxmemory-policy", "volatile-lru"}});
  size_t written = 0;
  cluster_.wait(kOutageHandledWithin, "the cache does not become full", [&] {
    std::vector<PipelineCaller::Command> batch(50);
    for (PipelineCaller::Command& command : batch)
      command = TimedWriter::write_of(concat("cached:", written++), TimedWriter::kLargeBytes, world_.random());
    ask(0, batch);
    return std::ranges::any_of(hosts_.nodes(), [this](HostId host) {
      return hosts_.node(host) != nullptr && hosts_.node(host)->store().database()->statistics().evicted > 0;
    });
  });
}

// The ends of a link are in different zones, so that they share chains.
void Outage::break_links() {
  Random& random = world_.random();
  const size_t one = random.below(machines());
  const size_t other = (one + 1 + random.below(kOutageZones - 1)) % machines();
  affected_ = {one, other};
  if (kind_ == Kind::two_cut_links) affected_.insert((other + kOutageZones) % machines());
  const bool is_one_way = random.percent(25);
  const Micros delay = world_.between(50, 90);
  for (const size_t end : affected_) {
    for_each_path(hosts_.on_machine(one), hosts_.on_machine(end), [&](HostId from, HostId to) {
      if (is_one_way && hosts_.machine_of(from) != one) return;
      if (kind_ == Kind::large_packets) return world_.drop_large_packets(from, to, true);
      if (kind_ == Kind::slow_link) return world_.delay_path(from, to, delay);
      world_.cut(from, to, true);
    });
  }
}

// In a cluster without zones, each machine counts as a zone.
void Outage::break_machines() {
  const size_t first = world_.random().below(kOutageZones);
  const bool is_one = kind_ == Kind::host_cut_off || hosts_.shape().zones == 0;
  const std::vector<HostId> failing = is_one ? hosts_.on_machine(first) : hosts_.in_zone(first);
  for (const HostId host : failing) affected_.insert(hosts_.machine_of(host));
  if (kind_ == Kind::zone_lost) {
    for (const size_t machine : affected_) hosts_.cut_power(machine);
    return;
  }
  const Micros delay = world_.between(50, 90);
  for_each_path(failing, hosts_.servers(), [&](HostId from, HostId to) {
    if (kind_ == Kind::slow_zone) return world_.delay_path(from, to, delay);
    world_.cut(from, to, true);
  });
}

// A large move of keys excuses a slow host, but for a minute at most [load-is-no-fault].
void Outage::outwait_move() {
  const size_t slow_machines = kind_ == Kind::slow_zone ? affected_.size() : 1;
  if (cluster_.notebook_.keys_move && machines_out().size() < slow_machines) watch_for(coordinator::kTroubleCountsFor);
}

void Outage::kill_other_end() {
  const Machines out = machines_out();
  const size_t dying = out.contains(*affected_.begin()) ? *affected_.rbegin() : *affected_.begin();
  affected_ = {dying};
  hosts_.cut_power(dying);
  copies_least_ = 1;
  watch_for(kHealthyEndBackWithin);
}

void Outage::watch_for(Micros length) {
  const Micros until = world_.now() + length;
  cluster_.wait(length + kMicrosPerSecond, "the simulated time does not advance", [&] {
    check_chains();
    return world_.now() >= until;
  });
}

void Outage::check_chains() {
  if (hosts_.leader() == nullptr) return;
  const coordinator::RingState& ring = hosts_.leader()->state().ring();
  for (const protocol::TableRange& range : ring.ranges()) {
    if (range.chain.size() < copies_least_)
      return cluster_.violate(concat("slot ", range.first, " has too few copies: ", range.chain.size()));
    std::set<std::string_view> used;
    for (const MemberId member : range.chain) used.insert(ring.member(member)->listed.failure_host);
    if (used.size() < range.chain.size())
      return cluster_.violate(concat("two workers of one node share the chain of slot ", range.first));
  }
}

void Outage::check_exclusions() {
  if (hosts_.leader() == nullptr) return cluster_.violate("most machines are healthy, and no coordinator leads");
  const Machines out = machines_out();
  const bool is_link = kind_ < Kind::other_end_dies;
  // A node needs its link to the leader whichever other node is excluded, and the status then shows it as absent.
  const bool affects_leader = std::ranges::any_of(hosts_.coordinators(), [this](HostId host) {
    return hosts_.coordinator(host) == hosts_.leader() && affected_.contains(hosts_.machine_of(host));
  });
  const size_t needed = !is_link ? affected_.size() : affects_leader ? affected_.size() - 1 : 1;
  if (out.size() > needed || !std::ranges::includes(affected_, out)) {
    std::string names;
    for (const size_t machine : out) append_text(names, " n", machine + 1);
    return cluster_.violate(concat("more nodes are out of their chains than the fault requires:", names));
  }
  if (out.empty() || affects_leader || !(is_link || kind_ == Kind::slow_zone)) return;
  const std::string status = ask(healthy_router(), {{"RING", "STATUS", "JSON"}}).text;
  if (status.find("\"host_") == std::string::npos && status.find("\"link_") == std::string::npos)
    cluster_.violate("a node is excluded, and the status gives no reason");
}

void Outage::check_routers() {
  const bool are_cut_off = kind_ == Kind::host_cut_off || kind_ == Kind::zone_cut_off;
  for (const HostId host : hosts_.routers()) {
    const size_t router = hosts_.machine_of(host);
    const bool is_healthy = !affected_.contains(router);
    if (!world_.running(host) || !(is_healthy || are_cut_off)) continue;
    if (hosts_.router(host)->readiness(world_.local_now(host)).ok() != is_healthy)
      cluster_.violate(concat(world_.name(host), is_healthy ? " is healthy and not ready" : " is cut off and ready"));
    if (!are_cut_off) continue;
    const protocol::ReplyValue master = ask(router, {{"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"}});
    const std::string cut_off_port = concat(hosts_.router_port(*affected_.begin()));
    if (master.items.empty() ? is_healthy : master.items.back().text == cut_off_port)
      cluster_.violate(concat(world_.name(host), " does not lead Sentinel clients to a healthy router"));
  }
}

Micros Outage::measure_writes() {
  const auto take = [this](HostId host) { return static_cast<TimedWriter*>(world_.process(host))->take_results(); };
  for (const HostId writer : writers_) take(writer);
  watch_for(kWritesMeasuredFor);
  std::vector<Micros> waits;
  for (size_t router = 0; router < writers_.size(); ++router) {
    if (affected_.contains(router)) continue;
    const TimedWriter::Results results = take(writers_[router]);
    if (!results.error.empty()) cluster_.violate(concat("r", router + 1, " is healthy, and says: ", results.error));
    waits.insert(waits.end(), results.waits.begin(), results.waits.end());
  }
  std::ranges::sort(waits);
  return waits.empty() ? kWritesMeasuredFor : waits[waits.size() * 99 / 100];
}

protocol::ReplyValue Outage::ask(size_t router, const std::vector<PipelineCaller::Command>& commands) {
  auto& caller = static_cast<PipelineCaller&>(*world_.process(caller_));
  caller.call(hosts_.router_port(router), commands);
  world_.wake(caller_);
  cluster_.wait(kOutageHandledWithin, concat("r", router + 1, " does not answer ", commands.back().front()),
                [&] { return caller.reply().has_value(); });
  return caller.reply().value_or(protocol::ReplyValue());
}

size_t Outage::healthy_router() const {
  size_t router = 0;
  while (affected_.contains(router)) ++router;
  return router;
}

Outage::Machines Outage::machines_out() const {
  Machines out;
  const coordinator::Coordinator* const leader = hosts_.leader();
  for (const HostId host : hosts_.nodes()) {
    const node::Node* const node = hosts_.node(host);
    const auto has_it = [&](const protocol::TableRange& range) { return ring::contains(range.chain, node->self()); };
    if (leader == nullptr || node == nullptr || std::ranges::none_of(leader->state().ring().ranges(), has_it))
      out.insert(hosts_.machine_of(host));
  }
  return out;
}

}  // namespace chainring::sim
