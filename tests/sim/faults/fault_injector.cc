#include "tests/sim/faults/fault_injector.h"

#include <algorithm>
#include <numeric>

#include "base/text.h"
#include "coordinator/coordinator.h"
#include "node/node.h"
#include "protocol/slot.h"
#include "tests/sim/faults/survivors.h"
#include "tests/sim/history/history.h"
#include "tests/sim/invariants.h"

namespace chainring::sim {
namespace {

constexpr Micros kFaultEvery = 300 * kMicrosPerMilli;  // on average
constexpr Micros kRestartWithin = 2 * kMicrosPerSecond;
constexpr Micros kFaultMost = 1500 * kMicrosPerMilli;
constexpr Micros kDeathAfterCutMost = 100 * kMicrosPerMilli;
constexpr Micros kSecondNodeLeast = kMicrosPerSecond;  // longer than it takes to refuse it
constexpr Micros kStallMost = 3 * kMicrosPerSecond;
constexpr Micros kSlowCommandTakes = 3 * kMicrosPerSecond;
constexpr Micros kCutOff = 2 * kMicrosPerSecond;
constexpr Micros kCutOffWithin = 600 * kMicrosPerMilli;  // longer than a lease
// How long after a fault a node may still fail to renew its lease, and the table may not show the effects yet.
constexpr Micros kAftermath = 500 * kMicrosPerMilli;
constexpr Micros kFreshLeaseLeft = 250 * kMicrosPerMilli;  // of a node that renews its lease regularly
constexpr uint32_t kSlowedBy = 100;
constexpr int64_t kSlowLinkBytesPerUs = 50;
constexpr Micros kSlowSyncTakes = 60 * kMicrosPerMilli;
constexpr uint64_t kSyncsBeforeFailure = 3;  // at most
constexpr Millis kWallStepMost = 250;
constexpr Millis kDay = 24 * 3600 * kMillisPerSecond;

// The next process of a killed node loads what is left of its log [own-disk-first].
void hurt_disk(HostId node, World& world, Hosts& hosts) {
  Random& random = world.random();
  testing::SimDisk& disk = hosts.disk_of(node);
  if (random.percent(50)) disk.crash(random);
  if (random.percent(15)) {
    hosts.stall_disk(node, static_cast<Micros>(random.below(kStallMost)));
    world.counts().add(Fault::node_disk_stalled);
  }
  if (!random.percent(15)) return;
  testing::SimDisk::Files files = disk.files();
  std::erase_if(files, [&](const auto& file) { return node::LogFileName::parse(file.first) && random.percent(20); });
  for (auto& [name, bytes] : files) {
    if (node::LogFileName::parse(name) && !bytes.empty() && random.percent(50)) bytes[random.below(bytes.size())] ^= 4;
  }
  disk.restore(files);
  world.counts().add(Fault::node_disk_spoilt);
}

}  // namespace

const std::vector<FaultInjector::Kind>& FaultInjector::kinds() {
  static const std::vector<Kind> kKinds = {
      {Fault::node_killed, 12, &FaultInjector::kill_node},
      {Fault::node_cut_short, 12, &FaultInjector::cut_node_short},
      {Fault::node_ended, 6, &FaultInjector::end_node},
      {Fault::node_paused, 10, &FaultInjector::pause_node},
      {Fault::node_stalled, 5, &FaultInjector::stall_node},
      {Fault::node_slowed, 4, &FaultInjector::slow_node},
      {Fault::name_copied, 4, &FaultInjector::copy_name},
      {Fault::coordinator_killed, 15, &FaultInjector::kill_coordinator},
      {Fault::coordinator_paused, 6, &FaultInjector::pause_coordinator},
      {Fault::coordinator_disk_lost, 6, &FaultInjector::lose_disk},
      {Fault::disk_slowed, 4, &FaultInjector::slow_disk},
      {Fault::disk_sync_failed, 4, &FaultInjector::fail_sync},
      {Fault::link_cut, 6, &FaultInjector::cut_link<true>},
      {Fault::link_cut_one_way, 6, &FaultInjector::cut_link<false>},
      {Fault::neighbours_cut, 5, &FaultInjector::cut_neighbours},
      {Fault::router_cut_from_leader, 3, &FaultInjector::cut_router_from_leader},
      {Fault::router_cut_from_node, 3, &FaultInjector::cut_router_from_node},
      {Fault::host_isolated, 4, &FaultInjector::isolate_host},
      {Fault::network_parted, 3, &FaultInjector::part_network},
      {Fault::coordinators_cut_off, 4, &FaultInjector::cut_off_coordinators},
      {Fault::chain_lost, 3, &FaultInjector::lose_chain},
      {Fault::coordinators_lost, 1, &FaultInjector::lose_coordinators},
      {Fault::wall_clock_stepped, 4, &FaultInjector::step_wall_clock},
      {Fault::clock_drifted, 4, &FaultInjector::drift_clock},
      {Fault::replies_cut, 5, &FaultInjector::cut_replies},
      {Fault::router_killed, 5, &FaultInjector::kill_router},
      {Fault::router_paused, 4, &FaultInjector::pause_router},
      {Fault::client_killed, 5, &FaultInjector::kill_client},
      {Fault::client_paused, 4, &FaultInjector::pause_client},
      {Fault::router_cut_from_coordinators, 0, &FaultInjector::cut_router_from_coordinators},
      {Fault::router_isolated, 0, &FaultInjector::isolate_router},
      {Fault::server_cut_from_peers, 0, &FaultInjector::cut_server_from_peers},
      {Fault::leader_killed, 0, &FaultInjector::kill_leader},
  };
  return kKinds;
}

FaultInjector::FaultInjector(World& world, Hosts& hosts)
    : world_(world), hosts_(hosts), lease_histories_(hosts.end()), slow_slots_(hosts.end()) {
  Random& random = world.random();
  if (random.percent(70)) world.faults().breaks_per_100k = static_cast<uint32_t>(random.below(120));
  if (random.percent(50)) world.faults().late_per_100k = static_cast<uint32_t>(random.below(60));
  if (random.percent(50)) world.faults().bytes_per_us = kSlowLinkBytesPerUs;
  world.dies_sending = [this](HostId host, const std::vector<std::string_view>& outputs) {
    return dies_sending(host, outputs);
  };
  world.turn_cost = [this](HostId host) {
    return hosts_.is_node(host) && hosts_.shape().slow_commands ? command_time(host) : 0;
  };
}

void FaultInjector::begin(Mix mix) {
  on_ = true;
  if (mix != Mix::all) lost_a_chain_ = lost_coordinators_ = true;  // each happens at most once
  if (mix != Mix::none) schedule();
}

void FaultInjector::cause(Fault fault) {
  const auto kind = std::ranges::find(kinds(), fault, &Kind::fault);
  ASSERT(kind != kinds().end(), "the injector knows the fault");
  if (on_ && (this->*kind->inject)()) world_.counts().add(fault);
}

std::optional<HostId> FaultInjector::fail_a_node() {
  const HostId node = any(hosts_.nodes());
  if (!world_.running(node) || !may_lose(node)) return std::nullopt;
  switch (world_.random().below(3)) {
    case 0:
      kill(node);
      world_.counts().add(Fault::node_killed);
      return node;
    case 1:
      disturb(node, kFaultMost);
      world_.pause(node, kFaultMost);
      world_.counts().add(Fault::node_paused);
      return node;
    default:
      world_.counts().add(Fault::host_isolated);
      return isolate(node, kFaultMost) ? std::optional(node) : std::nullopt;
  }
}

void FaultInjector::end() {
  on_ = false;
  world_.faults().breaks_per_100k = world_.faults().late_per_100k = 0;
  world_.heal_all();
  for (const HostId coordinator : hosts_.coordinators()) {
    hosts_.set_disk_time(coordinator);
    hosts_.disk_of(coordinator).disarm();
  }
  if (world_.running(hosts_.second_node())) world_.kill(hosts_.second_node());
  for (HostId host = 0; host < hosts_.end(); ++host) {
    world_.slow(host, 1);
    if (!world_.running(host)) world_.start(host);
  }
}

void FaultInjector::schedule() {
  world_.at(world_.now() + up_to(2 * kFaultEvery), [this] {
    if (!on_) return;
    inject();
    schedule();
  });
}

void FaultInjector::inject() {
  const uint32_t all = std::accumulate(kinds().begin(), kinds().end(), uint32_t{0},
                                       [](uint32_t sum, const Kind& kind) { return sum + kind.weight; });
  uint64_t drawn = world_.random().below(all);
  for (const Kind& kind : kinds()) {
    if (drawn < kind.weight) {
      if ((this->*kind.inject)()) world_.counts().add(kind.fault);
      return;
    }
    drawn -= kind.weight;
  }
}

// ---- what may be lost ----------------------------------------------------------------------------------------------

void FaultInjector::note_turn(HostId host) {
  LeaseHistory& lease_history = lease_histories_[host];
  const uint64_t lease = hosts_.node(host)->lease().number(world_.local_now(host).mono);
  if (lease != lease_history.lease) lease_history.lease_since = world_.now();
  lease_history.lease = lease;
}

void FaultInjector::disturb(HostId host, Micros length) {
  Micros& until = lease_histories_[host].disturbed_until;
  until = std::max(until, world_.now() + length + kAftermath);
}

// Whether the node renews its lease, has done so for long enough that its chains are not about to go on without it, and
// is not disturbed by a fault.
bool FaultInjector::healthy(HostId host) const {
  const node::Node* node = hosts_.node(host);
  const LeaseHistory& lease_history = lease_histories_[host];
  return node != nullptr && lease_history.disturbed_until < world_.now() && lease_history.lease != 0 &&
         node->lease().left(world_.local_now(host).mono) >= kFreshLeaseLeft &&
         lease_history.lease_since + kAftermath < world_.now();
}

const node::Node* FaultInjector::node_with_newest_table() const {
  const node::Node* best = nullptr;
  for (const HostId host : hosts_.nodes()) {
    const node::Node* node = hosts_.node(host);
    if (node != nullptr && (best == nullptr || node->table().version() > best->table().version())) best = node;
  }
  return best != nullptr && best->table().has_ranges() ? best : nullptr;
}

bool FaultInjector::holds_in_all_tables(
    const std::function<bool(const std::vector<protocol::TableRange>&)>& holds) const {
  const node::Node* informed = node_with_newest_table();
  if (informed == nullptr || !holds(informed->table().message().ranges)) return false;
  // The coordinators may know newer tables than the nodes.
  return std::all_of(hosts_.coordinators().begin(), hosts_.coordinators().end(), [&](HostId host) {
    const coordinator::Coordinator* coordinator = hosts_.coordinator(host);
    return coordinator == nullptr || holds(coordinator->state().ring().ranges());
  });
}

bool FaultInjector::may_lose(HostId victim) const {
  std::vector<MemberId> others;
  for (const HostId host : hosts_.nodes()) {
    if (host != victim && healthy(host)) others.push_back(hosts_.node(host)->self());
  }
  return holds_in_all_tables([&](const Ranges& ranges) { return keep_one(ranges, others); });
}

// A lapse alone loses no data, because the coordinators wait for the last member of a chain. But when a node lapses
// before a dead member does, the dead member becomes the last one.
bool FaultInjector::may_disturb(HostId victim) const {
  const std::vector<MemberId> all = alive();
  return holds_in_all_tables([&](const Ranges& ranges) { return name_only(ranges, all); }) || may_lose(victim);
}

std::vector<MemberId> FaultInjector::alive() const {
  std::vector<MemberId> alive;
  for (const HostId host : hosts_.nodes()) {
    if (hosts_.node(host) != nullptr) alive.push_back(hosts_.node(host)->self());
  }
  return alive;
}

bool FaultInjector::may_disturb_all(const std::vector<HostId>& hosts) const {
  return std::all_of(hosts.begin(), hosts.end(),
                     [&](HostId host) { return !hosts_.is_node(host) || may_disturb(host); });
}

bool FaultInjector::ended_as_asked(HostId host) {
  if (!asked_to_end_.contains(host)) return false;
  on_node_end(host);
  return true;
}

void FaultInjector::on_node_end(HostId node) {
  asked_to_end_.erase(node);
  lease_histories_[node] = LeaseHistory();  // after its restart the node is another, empty member
  restart_later(node);
}

void FaultInjector::restart_later(HostId host) {
  world_.at(world_.now() + up_to(kRestartWithin), [this, host] {
    if (!world_.running(host)) world_.start(host);
  });
}

Micros FaultInjector::up_to(Micros most) {
  return static_cast<Micros>(world_.random().below(static_cast<uint64_t>(most)));
}

HostId FaultInjector::any(const std::vector<HostId>& hosts) { return hosts[world_.random().below(hosts.size())]; }

// ---- nodes ---------------------------------------------------------------------------------------------------------

bool FaultInjector::kill_node() {
  const HostId victim = any(hosts_.nodes());
  if (!world_.running(victim) || !may_lose(victim)) return false;
  kill(victim);
  return true;
}

void FaultInjector::kill(HostId node) {
  world_.kill(node);
  if (hosts_.shape().logs) hurt_disk(node, world_, hosts_);
  on_node_end(node);
}

// Counted when it happens.
bool FaultInjector::cut_node_short() {
  last_words_.expect(any(hosts_.nodes()), world_.random(), world_.now());
  return false;
}

bool FaultInjector::dies_sending(HostId node, const std::vector<std::string_view>& outputs) {
  if (!on_ || !last_words_.are(node, outputs, world_.now()) || !may_lose(node)) return false;
  last_words_.forget();
  world_.counts().add(Fault::node_cut_short);
  world_.at(world_.now(), [this, node] { kill(node); });
  return true;
}

bool FaultInjector::end_node() {
  // Nodes with logs save on stop, so several could shut the whole cluster down. Restarts and PowerCuts play that.
  if (hosts_.shape().logs && !asked_to_end_.empty()) return false;
  const HostId node = any(hosts_.nodes());
  if (!world_.running(node) || !may_lose(node)) return false;
  asked_to_end_.insert(node);
  lease_histories_[node].disturbed_until = kNever;
  world_.request_stop(node);
  return true;
}

std::optional<HostId> FaultInjector::disturb_a_node(Micros length) {
  const HostId node = any(hosts_.nodes());
  if (!world_.running(node) || !may_disturb(node)) return std::nullopt;
  disturb(node, length);
  return node;
}

bool FaultInjector::pause_node() {
  const Micros length = up_to(kFaultMost);
  const auto node = disturb_a_node(length);
  if (node) world_.pause(*node, length);
  return node.has_value();
}

bool FaultInjector::stall_node() {
  const Micros length = up_to(kStallMost);
  const auto node = disturb_a_node(length);
  if (node) world_.stall(*node, length);
  return node.has_value();
}

bool FaultInjector::slow_node() {
  const Micros length = up_to(2 * kFaultMost);
  const auto node = disturb_a_node(length);
  if (!node) return false;
  world_.slow(*node, kSlowedBy);
  world_.at(world_.now() + length, [this, node] { world_.slow(*node, 1); });
  return true;
}

// While the node renews its lease, the second process is refused. When another fault lets the lease lapse, that process
// takes the node's place, and the node ends. So the node counts as lost from now on.
bool FaultInjector::copy_name() {
  const HostId node = any(hosts_.nodes());
  if (!world_.running(node) || world_.running(hosts_.second_node()) || !may_lose(node)) return false;
  const Micros length = kSecondNodeLeast + up_to(kFaultMost);
  disturb(node, length);
  world_.note_harm_for(Harm::namesake, node, length);
  copied_names_.insert(node);
  hosts_.name_second_node(node);
  world_.start(hosts_.second_node());
  world_.at(world_.now() + length, [this] {
    if (world_.running(hosts_.second_node())) world_.kill(hosts_.second_node());
  });
  return true;
}

// A slow command takes this long at each member that applies it, one after the other. It takes no time where that could
// lose a chain.
Micros FaultInjector::command_time(HostId host) {
  static const Slot slot = protocol::slot_of(slow_key());
  const node::Chains::View view = hosts_.node(host)->store().chains().view(slot);
  const node::Chains::View before = std::exchange(slow_slots_[host], view);
  if (!on_ || !wrote_as_head(before, view) || !may_disturb(host)) return 0;
  disturb(host, kSlowCommandTakes);
  world_.counts().add(Fault::slow_command);
  return kSlowCommandTakes;
}

// ---- coordinators --------------------------------------------------------------------------------------------------

std::optional<HostId> FaultInjector::leader_host() const {
  for (const HostId host : hosts_.coordinators()) {
    if (hosts_.coordinator(host) != nullptr && hosts_.coordinator(host) == hosts_.leader()) return host;
  }
  return std::nullopt;
}

bool FaultInjector::kill_coordinator() { return crash_coordinator(any(hosts_.coordinators())); }

bool FaultInjector::kill_leader() {
  const std::optional<HostId> leader = leader_host();
  return leader && crash_coordinator(*leader);
}

bool FaultInjector::crash_coordinator(HostId victim) {
  if (!world_.running(victim)) return false;
  world_.kill(victim);
  hosts_.disk_of(victim).crash(world_.random());
  restart_later(victim);
  return true;
}

bool FaultInjector::pause(HostId host) {
  world_.pause(host, up_to(kFaultMost));
  return world_.running(host);
}

bool FaultInjector::pause_coordinator() {
  const HostId coordinator = any(hosts_.coordinators());
  if (world_.random().percent(70)) return pause(coordinator);
  world_.stall(coordinator, up_to(kFaultMost));
  return world_.running(coordinator);
}

// Only one disk at a time: in a group of three a committed entry may be on two disks only.
bool FaultInjector::lose_disk() {
  const HostId victim = any(hosts_.coordinators());
  if (hosts_.coordinators().size() < 3 || !hosts_.group_is_whole()) return false;
  lose_disk_of(victim);
  return true;
}

void FaultInjector::lose_disk_of(HostId coordinator) {
  world_.kill(coordinator);
  hosts_.disk_of(coordinator).wipe();
  restart_later(coordinator);
}

bool FaultInjector::slow_disk() {
  const HostId coordinator = any(hosts_.coordinators());
  hosts_.set_disk_time(coordinator, kSlowSyncTakes);
  world_.at(world_.now() + up_to(2 * kFaultMost), [this, coordinator] { hosts_.set_disk_time(coordinator); });
  return true;
}

bool FaultInjector::fail_sync() {
  const HostId coordinator = any(hosts_.coordinators());
  if (!world_.running(coordinator)) return false;
  hosts_.disk_of(coordinator).fail_sync_after(world_.random().below(kSyncsBeforeFailure + 1));
  return true;
}

bool FaultInjector::ended_by_its_disk(HostId host) {
  if (!hosts_.is_coordinator(host) || !hosts_.disk_of(host).sync_failed()) return false;
  hosts_.disk_of(host).crash(world_.random());
  restart_later(host);
  return true;
}

// ---- the network ---------------------------------------------------------------------------------------------------

void FaultInjector::cut_for(HostId from, HostId to, bool both, Micros length) {
  world_.cut(from, to, true);
  if (both) world_.cut(to, from, true);
  world_.at(world_.now() + length, [this, from, to, both] {
    world_.cut(from, to, false);
    if (both) world_.cut(to, from, false);
  });
}

template <bool both>
bool FaultInjector::cut_link() {
  const std::vector<HostId> hosts = hosts_.servers();
  const HostId from = any(hosts), to = any(hosts);
  if (from == to || !may_disturb_all({from, to})) return false;
  const Micros length = up_to(kFaultMost);
  cut_for(from, to, both, length);
  disturb(from, length);
  disturb(to, length);
  return true;
}

bool FaultInjector::cut_neighbours() {
  const node::Node* informed = node_with_newest_table();
  if (informed == nullptr) return false;
  const auto slot = static_cast<Slot>(world_.random().below(kSlotCount));
  const std::vector<MemberId>& chain = informed->table().range(slot).chain;
  if (chain.size() < 2) return false;
  const size_t first = world_.random().below(chain.size() - 1);
  const auto host_of = [&](MemberId member) {
    return std::find_if(hosts_.nodes().begin(), hosts_.nodes().end(), [&](HostId host) {
      return hosts_.node(host) != nullptr && hosts_.node(host)->self() == member;
    });
  };
  const auto from = host_of(chain[first]), to = host_of(chain[first + 1]);
  if (from == hosts_.nodes().end() || to == hosts_.nodes().end() || !may_disturb_all({*from, *to})) return false;
  const Micros length = up_to(2 * kFaultMost);
  cut_for(*from, *to, world_.random().percent(50), length);
  disturb(*from, length);
  disturb(*to, length);
  // What it has told others meanwhile, and not the members behind it, is lost with it.
  if (world_.random().percent(50)) {
    world_.at(world_.now() + up_to(kDeathAfterCutMost), [this, host = *from] {
      if (world_.running(host) && may_lose(host)) kill(host);
    });
  }
  return true;
}

bool FaultInjector::disturb_router(HostId router, Micros length) {
  if (!may_disturb_all({router})) return false;
  disturb(router, length);
  return true;
}

bool FaultInjector::cut_router(HostId router, HostId to, bool both, Micros length) {
  if (router == to || !disturb_router(router, length)) return false;
  cut_for(router, to, both, length);
  return true;
}

bool FaultInjector::cut_router_from_leader() {
  const std::optional<HostId> leader = leader_host();
  if (!leader) return false;
  return cut_router(any(hosts_.routers()), *leader, world_.random().percent(70), up_to(2 * kFaultMost));
}

bool FaultInjector::cut_router_from_node() {
  const HostId node = any(hosts_.nodes());
  if (!may_disturb(node)) return false;
  const Micros length = up_to(2 * kFaultMost);
  if (!cut_router(any(hosts_.routers()), node, world_.random().percent(70), length)) return false;
  disturb(node, length);  // the node is set aside when the router cannot reach it any other way
  return true;
}

// Executed requests are sent again, to another process when the slot's head or the leader changes meanwhile.
bool FaultInjector::cut_replies() {
  const HostId mute = any(world_.random().percent(70) ? hosts_.nodes() : hosts_.coordinators());
  if (!may_disturb_all({mute})) return false;
  const Micros length = up_to(kFaultMost);
  const HostId router = any(hosts_.routers());
  if (router == mute || !disturb_router(router, length)) return false;
  cut_for(mute, router, false, length);
  disturb(mute, length);
  return true;
}

bool FaultInjector::cut_router_from_coordinators() {
  const HostId router = any(hosts_.routers());
  const Micros length = up_to(2 * kFaultMost);
  if (!disturb_router(router, length)) return false;
  for (const HostId coordinator : hosts_.coordinators()) cut_for(router, coordinator, true, length);
  return true;
}

bool FaultInjector::cut_from_peers(HostId host, Micros length) {
  if (!may_disturb_all({host})) return false;
  for (const HostId other : hosts_.servers()) {
    if (other != host) cut_for(host, other, true, length);
  }
  disturb(host, length);
  return true;
}

bool FaultInjector::isolate_router() { return cut_from_peers(any(hosts_.routers()), up_to(2 * kFaultMost)); }

bool FaultInjector::cut_server_from_peers() {
  const HostId server = any(world_.random().percent(50) ? hosts_.coordinators() : hosts_.nodes());
  return may_disturb_all({server}) && cut_from_peers(server, up_to(2 * kFaultMost));
}

bool FaultInjector::isolate_host() {
  std::vector<HostId> hosts = hosts_.coordinators();
  hosts.insert(hosts.end(), hosts_.nodes().begin(), hosts_.nodes().end());
  return isolate(any(hosts), up_to(kFaultMost));
}

bool FaultInjector::isolate(HostId alone, Micros length) {
  if (!may_disturb_all({alone})) return false;
  for (HostId other = 0; other < hosts_.end(); ++other) {
    if (other != alone) cut_for(alone, other, true, length);
  }
  disturb(alone, length);
  return true;
}

// Processes on the side with fewer coordinators have to stop serving in time, also for clients on their side.
bool FaultInjector::part_network() {
  if (!may_disturb_all(hosts_.nodes())) return false;
  const Micros length = up_to(2 * kFaultMost);
  std::vector<bool> beyond(hosts_.end());
  for (HostId host = 0; host < hosts_.end(); ++host) beyond[host] = world_.random().percent(40);
  for (HostId one = 0; one < hosts_.end(); ++one) {
    for (HostId other = one + 1; other < hosts_.end(); ++other) {
      if (beyond[one] != beyond[other]) cut_for(one, other, true, length);
    }
  }
  for (const HostId node : hosts_.nodes()) disturb(node, length);
  return true;
}

// All nodes, or two one after the other, which reach the coordinators through others.
bool FaultInjector::cut_off_coordinators() {
  if (!may_disturb_all(hosts_.nodes())) return false;
  const bool all = world_.random().percent(50);
  const HostId first = any(hosts_.nodes()), second = any(hosts_.nodes());
  for (const HostId node : hosts_.nodes()) {
    if (!all && node != first && node != second) continue;
    const Micros begins_in = all || node == first ? 0 : up_to(kCutOffWithin);
    disturb(node, begins_in + kCutOff);
    world_.at(world_.now() + begins_in, [this, node] {
      if (!on_) return;
      for (const HostId coordinator : hosts_.coordinators()) cut_for(node, coordinator, true, kCutOff);
    });
  }
  return true;
}

// ---- disasters -----------------------------------------------------------------------------------------------------

bool FaultInjector::lose_chain() {
  const coordinator::Coordinator* leader = hosts_.leader();
  if (hosts_.shape().logs) return false;  // its slots would go back in time, which only PowerCuts can judge
  if (lost_a_chain_ || leader == nullptr || leader->state().ring().ranges().empty()) return false;
  // The keys of a {tag} move one by one in a switch. The histories cannot express the loss of only some of them.
  if (!hosts_.is_always_sharded() && leader->state().ring().rules_change().since != 0) return false;
  const std::vector<Slot> slots =
      leader->state().ring().is_unsharded() ? std::vector<Slot>{protocol::kHomeSlot} : hosts_.watched_slots();
  const Slot slot = slots[world_.random().below(slots.size())];
  const std::vector<MemberId> chain = leader->state().ring().range_of(slot).chain;
  for (const HostId host : hosts_.nodes()) {
    if (hosts_.node(host) != nullptr && ring::contains(chain, hosts_.node(host)->self())) kill(host);
  }
  return lost_a_chain_ = true;
}

// Losing the coordinators may lose the locks only, so this is not done when a slot has lost all its copies. A node
// whose name was taken may still run, but it exits when it hears of that.
bool FaultInjector::lose_coordinators() {
  std::vector<MemberId> all = alive();
  for (const HostId host : copied_names_) {
    if (hosts_.node(host) != nullptr) std::erase(all, hosts_.node(host)->self());
  }
  if (lost_coordinators_ || !holds_in_all_tables([&](const Ranges& ranges) { return keep_one(ranges, all); })) {
    return false;
  }
  for (const HostId coordinator : hosts_.coordinators()) lose_disk_of(coordinator);
  on_coordinators_lost();
  return lost_coordinators_ = true;
}

// ---- clocks, routers, clients --------------------------------------------------------------------------------------

HostId FaultInjector::any_with_a_clock() {
  const uint64_t choice = world_.random().below(100);
  return any(choice < 45 ? hosts_.coordinators() : choice < 80 ? hosts_.nodes() : hosts_.routers());
}

// Most clocks are nearly right. One coordinator's may be wrong by a day [head-expires].
bool FaultInjector::step_wall_clock() {
  const Millis step = static_cast<Millis>(up_to(2 * kWallStepMost)) - kWallStepMost;
  if (world_.random().percent(50)) {
    world_.set_wall(any_with_a_clock(), step);
    return true;
  }
  if (odd_clock_) world_.set_wall(*odd_clock_, 0);
  odd_clock_ = any(hosts_.coordinators());
  world_.set_wall(*odd_clock_, world_.random().percent(50) ? kDay : -kDay);
  return true;
}

bool FaultInjector::drift_clock() {
  const HostId host = any_with_a_clock();
  world_.set_drift(host, static_cast<int32_t>(world_.random().below(2 * kDriftPpmMost)) - kDriftPpmMost);
  return true;
}

bool FaultInjector::kill_router() {
  const HostId victim = any(hosts_.routers());
  if (!world_.running(victim) || (hosts_.is_pair(victim) && !may_lose(victim))) return false;
  world_.kill(victim);
  hosts_.is_pair(victim) ? on_node_end(victim) : restart_later(victim);
  return true;
}

bool FaultInjector::pause_router() {
  const HostId router = any(hosts_.routers());
  return disturb_router(router, kFaultMost) && pause(router);
}

bool FaultInjector::kill_client() {
  const HostId victim = any(hosts_.clients());
  if (!world_.running(victim)) return false;
  world_.kill(victim);
  restart_later(victim);
  return true;
}

// The client's locks expire meanwhile, and its replies wait at the router or node. The operator may be paused too.
bool FaultInjector::pause_client() {
  const uint64_t choice = world_.random().below(100);
  const HostId client = choice < 60   ? any(hosts_.clients())
                        : choice < 90 ? any(hosts_.node_clients())
                                      : hosts_.operator_host();
  return pause(client);
}

}  // namespace chainring::sim
