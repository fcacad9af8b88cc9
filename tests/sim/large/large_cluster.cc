#include "tests/sim/large/large_cluster.h"

#include <algorithm>
#include <map>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "node/node.h"
#include "tests/sim/clients/metered_caller.h"

namespace chainring::sim {
namespace {

constexpr uint16_t kCallerPort = 20'000;  // the ports of the clients follow
constexpr size_t kCountedKeys = size_t{2} * kSlotCount;
constexpr size_t kNodesPerHostMax = 10;
constexpr Micros kRestFor = 2 * kMicrosPerSecond;
constexpr Micros kLookEvery = 20 * kMicrosPerMilli;
constexpr Micros kWaitBeyondLeases = 30 * kMicrosPerSecond;
constexpr Micros kDelayInDataCentreMost = 200;

Shape shape_of(const LargePlan& plan) {
  Shape shape;
  shape.nodes = plan.nodes + plan.added_nodes();
  shape.founders = plan.nodes;
  shape.nodes_per_host = std::clamp<size_t>(plan.nodes / 10, 1, kNodesPerHostMax);
  shape.routers = plan.routers;
  shape.clients = shape.node_clients = shape.spanning_clients = 0;
  shape.reads_keep_to_heads = true;
  shape.lease = shape.repair_after = plan.lease;
  return shape;
}

}  // namespace

LargeCluster::LargeCluster(const LargePlan& plan)
    : plan_(plan), world_(plan.seed, plan.verbose), hosts_(world_, shape_of(plan), notebook_, world_time_) {
  world_.faults().delay_most = kDelayInDataCentreMost;
  world_.on_end = [this](HostId host) { violation_ = concat(world_.name(host), " has ended"); };
  caller_ = world_.add_host(
      "caller", kCallerPort,
      [](Transport& transport, Random&, Log&) { return std::make_unique<MeteredCaller>(transport); }, 0);
  for (size_t i = 0; i < plan.routers; ++i) {
    const CountingClient::Plan own{i, {"127.0.0.1", hosts_.router_port(i)}, kCountedKeys / plan.routers};
    counting_clients_.push_back(world_.add_host(
        concat("client", i + 1), static_cast<uint16_t>(kCallerPort + 1 + i),
        [own](Transport& transport, Random&, Log&) { return std::make_unique<CountingClient>(own, transport); }, 0));
  }
}

LargeReport LargeCluster::run() {
  LargeReport report;
  found();
  write_all_keys();
  meter_.take();
  wait("the end of the rest", [this, until = world_.now() + kRestFor] { return world_.now() >= until; });
  report.rest = meter_.take();
  fail_a_node();
  report.failure = meter_.take();
  add_nodes();
  report.resharding = meter_.take();
  for (const HostId host : counting_clients_) client(host).stop_after_pass();
  write_all_keys();
  wait("the last replies", [this] {
    return std::ranges::all_of(counting_clients_, [this](HostId host) { return client(host).has_all_replies(); });
  });
  wait("the cluster to stay settled", [this] { return has_settled(); });
  if (violation_.empty()) {
    compare_copies();
    report.table_bytes = encode(hosts_.leader()->state().ring().table(), kWireVersion).size();
  }
  for (const HostId host : counting_clients_) report.writes += client(host).writes();
  report.violation = violation_;
  return report;
}

void LargeCluster::found() {
  for (const HostId host : hosts_.coordinators()) world_.start(host);
  wait("a leader", [this] { return hosts_.leader() != nullptr; });
  for (size_t i = 0; i < plan_.nodes; ++i) world_.start(hosts_.nodes()[i]);
  wait("the first chains", [this] { return has_settled(); });
  for (const HostId host : hosts_.routers()) world_.start(host);
  wait("the routers", [this] {
    return std::ranges::all_of(hosts_.routers(), [this](HostId host) {
      return world_.running(host) && world_.process(host)->health(world_.local_now(host)).ok();
    });
  });
  for (const HostId host : counting_clients_) world_.start(host);
  world_.start(caller_);
}

void LargeCluster::fail_a_node() {
  world_.kill(hosts_.nodes()[world_.random().below(plan_.nodes)]);
  wait("the repair after the failure", [this] { return has_settled(); });
}

void LargeCluster::add_nodes() {
  auto& caller = static_cast<MeteredCaller&>(*world_.process(caller_));
  const auto added = std::span(hosts_.nodes()).subspan(plan_.nodes);
  for (const HostId host : added) world_.start(host);
  wait("the new nodes to register", [&] {
    return std::ranges::all_of(added, [this](HostId host) {
      return world_.running(host) && hosts_.node(host)->lease().valid(world_.local_now(host).mono);
    });
  });
  for (const HostId host : added) {
    caller.call(hosts_.router_port(0), {"RING", "ADD", world_.name(host)});
    world_.wake(caller_);
    wait("the reply to RING ADD", [&] { return caller.reply().has_value(); });
    const std::optional<protocol::ReplyValue>& reply = caller.reply();
    if (reply && reply->kind == protocol::ReplyValue::Kind::error) violation_ = concat("RING ADD: ", reply->text);
  }
  wait("the end of the resharding", [this] { return has_settled(); });
}

void LargeCluster::write_all_keys() {
  for (const HostId host : counting_clients_) {
    client(host).begin_pass();
    world_.wake(host);
  }
  wait("the clients to write all keys", [this] {
    return std::ranges::none_of(counting_clients_, [this](HostId host) { return client(host).is_in_pass(); });
  });
}

void LargeCluster::compare_copies() {
  std::map<MemberId, const node::Store*> stores;
  for (const HostId host : hosts_.nodes()) {
    if (world_.running(host)) stores[hosts_.node(host)->self()] = &hosts_.node(host)->store();
  }
  uint64_t keys = 0;
  for (Slot slot = 0; slot < kSlotCount; ++slot) {
    const std::array here = {protocol::SlotRange{slot, slot}};
    const std::vector<MemberId>& chain = hosts_.leader()->state().ring().range_of(slot).chain;
    const node::Store& head = *stores.at(chain.front());
    keys += head.count_keys(here);
    for (const MemberId member : chain) {
      const node::Store& copy = *stores.at(member);
      if (copy.chains().applied(slot) != head.chains().applied(slot) || copy.count_keys(here) != head.count_keys(here))
        violation_ = concat("the copies of slot ", slot, " differ");
    }
  }
  const uint64_t written = kCountedKeys / plan_.routers * plan_.routers;
  if (keys != written) violation_ = concat("the cluster has ", keys, " keys instead of ", written);
}

void LargeCluster::wait(std::string_view for_what, const std::function<bool()>& done) {
  world_.say("simulation", concat("waits for ", for_what));
  const Micros until = world_.now() + 2 * plan_.lease * kMicrosPerMilli + kWaitBeyondLeases;
  while (violation_.empty() && !done()) {
    world_.run_until(world_.now() + kLookEvery);
    if (world_.now() >= until) violation_ = concat("waited in vain for ", for_what);
    for (const HostId host : counting_clients_) {
      if (world_.running(host) && !client(host).complaint().empty()) violation_ = client(host).complaint();
    }
  }
}

bool LargeCluster::has_settled() const {
  if (hosts_.leader() == nullptr) return false;
  const coordinator::RingState& ring = hosts_.leader()->state().ring();
  if (ring.ranges().empty() || ring.target_revision() != ring.placement_revision()) return false;
  std::vector<bool> runs(ring.members().last_id() + 1);
  for (const HostId host : hosts_.nodes()) {
    const node::Node* const node = hosts_.node(host);
    if (node == nullptr) continue;
    const coordinator::Member* const member = ring.member(node->self());
    if (member == nullptr || member->listed.state != protocol::MemberState::up) return false;
    if (node->table().version() != ring.version()) return false;
    runs[node->self()] = true;
  }
  return ring.slots_left() == 0 && std::ranges::all_of(ring.ranges(), [&](const protocol::TableRange& range) {
           return range.next_epoch == 0 && range.goal.empty() && range.chain.size() == ring.copies() &&
                  std::ranges::all_of(range.chain, [&](MemberId id) { return runs[id]; });
         });
}

CountingClient& LargeCluster::client(HostId host) const { return static_cast<CountingClient&>(*world_.process(host)); }

}  // namespace chainring::sim
