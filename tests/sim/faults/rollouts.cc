#include "tests/sim/faults/rollouts.h"

#include <array>
#include <map>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "node/node.h"

namespace chainring::sim {
namespace {

constexpr int64_t kGraceSeconds = 3;
constexpr uint64_t kSlowCopyRate = 60'000;  // at which a node's copies take longer than the grace period
constexpr Micros kRolloutStepWithin = 60 * kMicrosPerSecond;
constexpr Micros kPodStartsWithin = kMicrosPerSecond;
constexpr Micros kRolloutFaultEvery = 2 * kMicrosPerSecond;  // on average
// None of these takes a copy of a slot away for good.
constexpr std::array kRolloutFaults = {Fault::leader_killed, Fault::leader_killed, Fault::coordinator_paused,
                                       Fault::router_cut_from_leader, Fault::disk_slowed};

}  // namespace

void Rollouts::adapt(Shape& shape) {
  shape.founders = shape.nodes;
  // A rollout takes many seconds, so few clients are enough.
  shape.clients = 2;
  shape.node_clients = shape.spanning_clients = 1;
  shape.expiry_clients = shape.queue_clients = shape.waiting_clients = 0;
  shape.eager_clients = false;
  shape.saves = true;
  shape.stop_within = kGraceSeconds;
  shape.copy_rate = kSlowCopyRate;
  shape.repair_after = Shape().repair_after;
  // These would make the time for a copy unpredictable.
  shape.long_per_mille = 0;
  shape.slow_commands = shape.evicts = false;
}

Rollouts::Rollouts(Cluster& cluster)
    : cluster_(cluster),
      world_(cluster.world_),
      hosts_(cluster.hosts_),
      after_turn_(world_.after_turn),
      has_faults_(world_.random().percent(70)) {
  world_.after_turn = [this](HostId host) {
    after_turn_(host);
    if (hosts_.is_coordinator(host)) note_complete_members(host);
    if (restarted_.contains(host) && hosts_.is_node(host)) check_readiness(host);
  };
}

Rollouts::~Rollouts() { world_.after_turn = after_turn_; }

void Rollouts::run() {
  hosts_.the_operator()->retire();
  cluster_.duties_.leave_lost_slots(true);
  cluster_.fault_injector_.begin(FaultInjector::Mix::none);
  cluster_.run_for(kMicrosPerSecond / 2);  // the clients write their first keys
  is_careful_ = world_.random().percent(50);
  cluster_.is_rollout_gentle_ = is_careful_ && !has_faults_;
  const auto all_are_ready = [this] {
    return std::ranges::all_of(hosts_.nodes(), [this](HostId node) { return is_ready(node); });
  };
  cluster_.notebook_.subscribers_stay = true;
  for (const HostId node : hosts_.nodes()) {
    cluster_.notebook_.failing_router = hosts_.inner_router_port(node);
    restart({node});
    if (is_careful_) {
      wait(kRolloutStepWithin, "a node was restarted, and some node does not become ready", all_are_ready);
    } else {
      wait(kRolloutStepWithin, "a restarted node does not become healthy", [&] { return is_healthy(node); });
    }
  }
  cluster_.notebook_.subscribers_stay = false;
  cluster_.fault_injector_.end();
  fault_at_ = kNever;
  if (world_.random().percent(30)) {
    std::vector<HostId> all = hosts_.coordinators();
    all.insert(all.end(), hosts_.nodes().begin(), hosts_.nodes().end());
    cluster_.run_for(2 * kMicrosPerSecond);  // the injector's last restarts of coordinators are over
    restart(all);
  }
  wait(kRolloutStepWithin, "the rollout is over, and some slot is not served or some node is not ready",
       [&] { return all_are_ready() && cluster_.all_served(); });
}

// The machines lose their power afterwards, so only what is synced remains.
void Rollouts::restart(const std::vector<HostId>& hosts) {
  if (!cluster_.violation_.empty()) return;
  const Micros killed_at = world_.now() + kGraceSeconds * kMicrosPerSecond;
  for (const HostId host : hosts) {
    if (world_.running(host)) world_.request_stop(host);
    if (hosts_.is_node(host)) world_.counts().add(Fault::node_ended);
  }
  wait(kRolloutStepWithin, "time stands still", [&] {
    return world_.now() >= killed_at ||
           std::ranges::none_of(hosts, [this](HostId host) { return world_.running(host); });
  });
  for (const HostId host : hosts) {
    if (world_.running(host)) {
      world_.counts().add(hosts_.is_node(host) ? Fault::node_killed : Fault::coordinator_killed);
      world_.kill(host);
    }
    hosts_.disk_of(host).crash(world_.random());
  }
  for (const HostId host : hosts) {
    cluster_.run_for(static_cast<Micros>(world_.random().below(kPodStartsWithin / hosts.size())));
    world_.start(host);
    restarted_.insert(host);
  }
}

void Rollouts::wait(Micros most, std::string_view violation, const std::function<bool()>& done) {
  cluster_.wait(most, violation, [&] {
    if (has_faults_ && world_.now() >= fault_at_) cause_fault();
    return done();
  });
}

void Rollouts::cause_fault() {
  Random& random = world_.random();
  if (fault_at_ != 0) cluster_.fault_injector_.cause(kRolloutFaults[random.below(kRolloutFaults.size())]);
  fault_at_ = world_.now() + static_cast<Micros>(random.below(2 * kRolloutFaultEvery));
}

// A verdict takes a while to reach its node, so it is compared with all states that the coordinators have gone through.
void Rollouts::note_complete_members(HostId coordinator) {
  if (hosts_.coordinator(coordinator) == nullptr) return;
  const coordinator::RingState& ring = hosts_.coordinator(coordinator)->state().ring();
  const std::pair<TableVersion, uint64_t> versions(ring.version(), ring.target_revision());
  if (!hosts_.coordinator(coordinator)->leads() || std::exchange(noted_for_, versions) == versions) return;
  // A careless rollout may stop the last copy of a slot, and messages are only in memory [gap-closes].
  // Without a leader at that time, the slot gets its seal only after the routers have heard that its members are gone.
  const auto has_exited = [&](const protocol::TableRange& range) { return ring.members().all_gone(range.chain); };
  if (!is_careful_ && (!ring.table().seals.empty() || std::ranges::any_of(ring.ranges(), has_exited)))
    cluster_.notebook_.subscribers_stay = false;
  if (ring.ranges().empty() || ring.target_revision() != ring.placement_revision()) return;
  std::map<MemberId, bool> has_all;
  coordinator::for_each_part(ring.ranges(), ring.target(),
                             [&](Slot, Slot, const protocol::TableRange& range, const auto& run) {
                               for (const MemberId id : run.chain) {
                                 bool& has = has_all.try_emplace(id, true).first->second;
                                 has = has && ring::contains(range.chain, id);
                               }
                             });
  for (const auto& [id, has] : has_all) {
    if (has) complete_.insert(id);
  }
}

void Rollouts::check_readiness(HostId node) {
  if (hosts_.node(node) == nullptr || complete_.contains(hosts_.node(node)->self())) return;
  if (!hosts_.node(node)->readiness(world_.local_now(node)).ok()) return;
  cluster_.violate(concat(world_.name(node), " says that it is ready, and has never had all its copies"));
}

bool Rollouts::is_ready(HostId host) const {
  return world_.running(host) && world_.process(host)->readiness(world_.local_now(host)).ok();
}

bool Rollouts::is_healthy(HostId host) const {
  return world_.running(host) && world_.process(host)->health(world_.local_now(host)).ok();
}

}  // namespace chainring::sim
