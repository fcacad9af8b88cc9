#include "tests/sim/faults/restarts.h"

#include "tests/sim/faults/survivors.h"

namespace chainring::sim {

void Restarts::within(Micros most, std::function<void()> step) {
  ++steps_left_;
  world_.at(world_.now() + static_cast<Micros>(world_.random().below(most)), [this, run = std::move(step)] {
    run();
    --steps_left_;
  });
}

void Restarts::kill(HostId host) {
  if (world_.running(host)) world_.kill(host);
  hosts_.disk_of(host).crash(world_.random());
}

void Restarts::stop() {
  Random& random = world_.random();
  const bool slowly = random.percent(25);  // the first nodes hand their slots over
  const Micros spread = slowly ? 4 * kMicrosPerSecond : 50 * kMicrosPerMilli;
  ending_ = hosts_.nodes();
  const HostId coordinator = random.below(hosts_.coordinators().size());
  if (random.percent(50)) {
    ending_.insert(ending_.end(), hosts_.coordinators().begin(), hosts_.coordinators().end());
  } else {
    within(3 * spread, [this, coordinator] {
      kill(coordinator);
      within(kMicrosPerSecond, [this, coordinator] { world_.start(coordinator); });
    });
  }
  for (const HostId host : ending_) {
    within(spread, [this, host] {
      if (world_.running(host)) world_.request_stop(host);
    });
  }
  const HostId unlucky = hosts_.nodes()[random.below(hosts_.nodes().size())];
  if (!slowly && random.percent(60)) within(3 * spread, [this, unlucky] { hurt_while_stopping(unlucky); });
}

void Restarts::hurt_while_stopping(HostId node) {
  if (!world_.running(node) || hosts_.leader() == nullptr || !hosts_.leader()->state().ring().stopped()) return;
  std::vector<MemberId> others;
  for (const HostId host : hosts_.nodes()) {
    if (host != node && world_.running(host)) others.push_back(hosts_.node(host)->self());
  }
  if (!keep_one(hosts_.leader()->state().ring().ranges(), others)) return;
  if (world_.random().percent(50)) return hosts_.disk_of(node).cut_power_after(world_.random().below(100));
  kill(node);
  world_.counts().add(Fault::node_killed);
}

bool Restarts::has_stopped() const {
  return steps_left_ == 0 && std::ranges::none_of(ending_, [&](HostId host) { return world_.running(host); });
}

Restarts::Files Restarts::files_of(HostId node) const {
  Files files;
  const std::vector<std::string> names = *hosts_.disk_of(node).list();
  for (const std::string& name : names) files[name] = hosts_.disk_of(node).contents(name);
  return files;
}

// It becomes the disk of the stop before, another node's, or one with a wrong bit.
void Restarts::spoil_disk(HostId node) {
  if (hosts_.leader() == nullptr) return;
  const coordinator::RingState& ring = hosts_.leader()->state().ring();
  if (std::ranges::any_of(ring.ranges(), [&](const auto& range) { return ring.stop().disks_with(range) < 2; })) return;
  Random& random = world_.random();
  Files files = random.percent(30) ? old_files_[node] : files_of(random.percent(30) ? hosts_.nodes().front() : node);
  testing::SimDisk& disk = hosts_.disk_of(node);
  disk.wipe();
  for (auto& [name, bytes] : files) {
    if (!bytes.empty() && random.percent(20)) bytes[random.below(bytes.size())] ^= 4;
    static_cast<void>(disk.open(name));
    disk.replace_contents(name, bytes);
  }
  static_cast<void>(disk.sync_directory());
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

void Restarts::start() {
  for (const HostId host : ending_) {
    kill(host);  // its power is off
    within(kMicrosPerSecond, [this, host] { world_.start(host); });
  }
  std::vector<Files> files(hosts_.end());
  for (const HostId host : hosts_.nodes()) files[host] = files_of(host);
  spoil_disk(hosts_.nodes()[world_.random().below(hosts_.nodes().size())]);
  old_files_ = std::move(files);
  if (world_.random().percent(50)) within(2 * kMicrosPerSecond, [this] { fail_power(); });
}

}  // namespace chainring::sim
