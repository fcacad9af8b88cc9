#include "tests/sim/faults/restarts.h"

#include "coordinator/coordinator.h"
#include "node/node.h"
#include "tests/sim/faults/survivors.h"

namespace chainring::sim {
namespace {

// The time within which the nodes are asked to end. When it is long, the first ones hand their slots over.
constexpr Micros kAtOnce = 50 * kMicrosPerMilli;
constexpr Micros kSlowly = 4 * kMicrosPerSecond;

}  // namespace

void Restarts::within(Micros most, std::function<void()> step) {
  after(static_cast<Micros>(world_.random().below(most)), std::move(step));
}

void Restarts::after(Micros delay, std::function<void()> step) {
  ++steps_left_;
  world_.at(world_.now() + delay, [this, run = std::move(step)] {
    run();
    --steps_left_;
  });
}

void Restarts::kill(HostId host) {
  if (world_.running(host)) world_.kill(host);
  hosts_.disk_of(host).crash(world_.random());
}

void Restarts::ask_to_end(const std::vector<HostId>& hosts, Micros spread) {
  for (const HostId host : hosts) within(spread, [this, host] { ask_when_running(host); });
}

// A node that has lost its place is started again by its supervisor, which may happen in the middle of a stop.
void Restarts::ask_when_running(HostId host) {
  if (world_.running(host)) return world_.request_stop(host);
  world_.at(world_.now() + kAtOnce, [this, host] {
    if (is_stopping_) ask_when_running(host);
  });
}

void Restarts::stop() {
  const Micros spread = world_.random().percent(25) ? kSlowly : kAtOnce;
  ending_ = hosts_.nodes();
  is_stopping_ = true;
  if (world_.random().percent(50)) return stop_with_leader(spread);
  stop_without_leader(spread);
}

void Restarts::cut_power(std::vector<HostId> hosts, Micros spread) {
  ending_ = std::move(hosts);
  for (const HostId host : ending_) within(spread, [this, host] { kill(host); });
  world_.counts().add(Fault::power_cut);
}

void Restarts::stop_with_leader(Micros spread) {
  Random& random = world_.random();
  const HostId coordinator = random.below(hosts_.coordinators().size());
  if (random.percent(50)) {
    ending_.insert(ending_.end(), hosts_.coordinators().begin(), hosts_.coordinators().end());
  } else {
    within(3 * spread, [this, coordinator] {
      kill(coordinator);
      within(kMicrosPerSecond, [this, coordinator] { world_.start(coordinator); });
    });
  }
  ask_to_end(ending_, spread);
  const HostId unlucky = hosts_.nodes()[random.below(hosts_.nodes().size())];
  if (spread == kAtOnce && random.percent(60)) within(3 * spread, [this, unlucky] { hurt_while_stopping(unlucky); });
}

void Restarts::stop_without_leader(Micros spread) {
  Random& random = world_.random();
  const uint64_t way = random.below(10);
  if (way < 2) {  // The coordinators end first. They wait 5 s for nodes, which are asked a little earlier or later.
    ending_.insert(ending_.end(), hosts_.coordinators().begin(), hosts_.coordinators().end());
    ask_to_end(hosts_.coordinators(), kAtOnce);
    const auto delay = static_cast<Micros>(4'800 + random.below(1'000)) * kMicrosPerMilli;
    return after(delay, [this, spread] { ask_to_end(hosts_.nodes(), spread); });
  }
  if (way < 6) {
    within(2 * spread, [this] { lose_leader(); });  // in the middle of the stop
  } else {
    lose_leader();
    if (random.percent(40)) kill_unless_needed(hosts_.nodes()[random.below(hosts_.nodes().size())]);
  }
  ask_to_end(hosts_.nodes(), spread);
}

// Kills a majority of the coordinators, or all. They may come back about when the nodes begin their final saves.
void Restarts::lose_leader() {
  Random& random = world_.random();
  std::vector<HostId> killed = hosts_.coordinators();
  if (random.percent(50)) killed.resize(killed.size() / 2 + 1);
  for (const HostId host : killed) kill(host);
  world_.counts().add(Fault::coordinator_killed);
  if (random.percent(65)) {
    ending_.insert(ending_.end(), killed.begin(), killed.end());
    return;
  }
  after(static_cast<Micros>(1'800 + random.below(1'500)) * kMicrosPerMilli, [this, killed] {
    for (const HostId host : killed) world_.start(host);
  });
}

std::vector<MemberId> Restarts::running_beside(HostId node) const {
  std::vector<MemberId> others;
  for (const HostId host : hosts_.nodes()) {
    if (host != node && world_.running(host)) others.push_back(hosts_.node(host)->self());
  }
  return others;
}

// Every chain that may be in force is in the table of one of its members, who have all promised its epoch.
void Restarts::kill_unless_needed(HostId node) {
  const std::vector<MemberId> others = running_beside(node);
  for (const HostId host : hosts_.nodes()) {
    if (!world_.running(host) || !keep_one(hosts_.node(host)->table().message().ranges, others)) return;
  }
  kill(node);
  world_.counts().add(Fault::node_killed);
}

void Restarts::hurt_while_stopping(HostId node) {
  if (!world_.running(node) || hosts_.leader() == nullptr || !hosts_.leader()->state().ring().stopped()) return;
  if (!keep_one(hosts_.leader()->state().ring().ranges(), running_beside(node))) return;
  if (world_.random().percent(50)) {
    world_.note_harm_for(Harm::disk, node, 0);
    return hosts_.disk_of(node).cut_power_after(world_.random().below(100));
  }
  kill(node);
  world_.counts().add(Fault::node_killed);
}

bool Restarts::has_stopped() const {
  return steps_left_ == 0 && std::ranges::none_of(ending_, [&](HostId host) { return world_.running(host); });
}

// It becomes the disk of the stop before, another node's, or one with a wrong bit.
void Restarts::spoil_disk(HostId node) {
  if (hosts_.leader() == nullptr) return;
  const coordinator::RingState& ring = hosts_.leader()->state().ring();
  if (std::ranges::any_of(ring.ranges(), [&](const auto& range) { return ring.stop().disks_with(range) < 2; })) return;
  Random& random = world_.random();
  Files files = random.percent(30) ? old_files_[node] : files_of(random.percent(30) ? hosts_.nodes().front() : node);
  for (auto& [name, bytes] : files) {
    if (!bytes.empty() && random.percent(20)) bytes[random.below(bytes.size())] ^= 4;
  }
  hosts_.disk_of(node).restore(files);
}

// Once a slot is served again, it is in memory alone.
void Restarts::fail_power() {
  for (const HostId host : hosts_.nodes()) {
    if (!world_.running(host)) continue;
    for (const protocol::TableRange& range : hosts_.node(host)->table().message().ranges) {
      const protocol::Seal* const seal = protocol::seal_of(hosts_.node(host)->table().message().seals, range);
      if (seal == nullptr || range.next_epoch != seal->held) return;
    }
  }
  for (HostId host = 0; host <= hosts_.nodes().back(); ++host) {
    if (!world_.running(host)) continue;
    kill(host);
    within(kMicrosPerSecond, [this, host] { world_.start(host); });
  }
  world_.counts().add(Fault::chain_lost);
}

void Restarts::start(bool with_faults) {
  is_stopping_ = false;
  for (const HostId host : ending_) {
    kill(host);  // its power is off
    within(kMicrosPerSecond, [this, host] {
      if (!world_.running(host)) world_.start(host);
    });
  }
  if (!with_faults) return;
  std::vector<Files> files(hosts_.end());
  for (const HostId host : hosts_.nodes()) files[host] = files_of(host);
  spoil_disk(hosts_.nodes()[world_.random().below(hosts_.nodes().size())]);
  old_files_ = std::move(files);
  if (world_.random().percent(50)) within(2 * kMicrosPerSecond, [this] { fail_power(); });
}

}  // namespace chainring::sim
