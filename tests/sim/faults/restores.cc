#include "tests/sim/faults/restores.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "base/time.h"
#include "coordinator/coordinator.h"
#include "raft/types.h"
#include "tests/sim/faults/fault.h"
#include "tests/sim/faults/fault_injector.h"
#include "tests/sim/hosts.h"
#include "tests/sim/world.h"

namespace chainring::sim {
namespace {

constexpr Micros kRestoredCatchesUpWithin = 10 * kMicrosPerSecond;
constexpr Micros kRestoredHasCopiesWithin = 30 * kMicrosPerSecond;
constexpr Micros kCommitsAgainWithin = 8 * kMicrosPerSecond;

}  // namespace

void Restores::adapt(Shape& shape, uint64_t seed, Random& random) {
  shape.nodes_per_host = 1;
  shape.coordinators = shape.founders = shape.nodes = random.percent(25) ? 5 : 3;
  shape.saves = true;
  // A snapshot from the leader would hide that entries do not arrive.
  shape.snapshots_often = kind_of(seed) != Kind::plain && random.percent(40);
  shape.evicts = shape.slow_commands = shape.eager_clients = false;
  shape.long_per_mille = 0;
  shape.repair_after = Shape().repair_after;
}

void Restores::run() {
  const Kind kind = kind_of(cluster_.plan_.seed);
  hosts_.the_operator()->retire();
  cluster_.duties_.leave_lost_slots(true);
  cluster_.fault_injector_.begin(FaultInjector::Mix::none);
  cluster_.run_for(world_.between(500, 1500));
  const size_t machines = hosts_.coordinators().size();
  machine_ = leading_host();
  if (kind == Kind::plain || world_.random().percent(60))
    machine_ = (machine_ + 1 + world_.random().below(machines - 1)) % machines;
  take_snapshot();
  wait_for_commit();
  cluster_.run_for(world_.between(500, 1500));
  if (kind == Kind::swing_vote) {
    play_swing_vote();
  } else {
    put_back();
    cluster_.run_for(world_.between(0, 1500));
    if (kind == Kind::new_leader) crash_coordinator(leading_host());
  }
  start_all();
  if (kind == Kind::twice) {
    cluster_.run_for(world_.between(0, world_.random().percent(50) ? 100 : 2000));
    put_back();
    start_all();
  }
  wait_until_whole();
  lose_other_machines();
  cluster_.fault_injector_.end();
}

void Restores::take_snapshot() {
  disk_id_ = hosts_.coordinator(machine_)->disk_id();
  for (const HostId host : hosts_.on_machine(machine_)) snapshot_[host] = hosts_.disk_of(host).files();
}

void Restores::put_back() {
  world_.say("restores", concat("the disks of machine ", machine_ + 1, " go back"));
  if (world_.random().percent(50)) hosts_.cut_power(machine_);  // the others then see no connection end
  for (const auto& [host, files] : snapshot_) {
    if (world_.running(host)) world_.kill(host);
    hosts_.disk_of(host).restore(files);
  }
  cluster_.invariants_.disk_went_back(disk_id_);
  world_.counts().add(Fault::node_disk_spoilt);
}

void Restores::play_swing_vote() {
  std::vector<HostId> informed = {machine_}, behind;
  if (const HostId leader = leading_host(); leader != machine_) informed.push_back(leader);
  for (const HostId host : hosts_.coordinators()) {
    if (std::ranges::count(informed, host) == 0) (behind.size() < spare_machines() ? behind : informed).push_back(host);
  }
  for_each_path(informed, behind, [this](HostId from, HostId to) { world_.cut(from, to, true); });
  wait_for_commit();
  cluster_.run_for(world_.between(100, 500));
  for (const HostId host : informed) crash_coordinator(host);
  put_back();
  // Otherwise the last entries would still arrive when the cut ends. So these know of the machine only by their disks.
  for (const HostId host : behind) crash_coordinator(host);
  world_.heal_all();
  for (const HostId host : behind) world_.start(host);
  for (const HostId host : hosts_.on_machine(machine_)) world_.start(host);
  cluster_.run_for(world_.between(2000, 3000));
}

void Restores::crash_coordinator(HostId host) {
  if (world_.running(host)) world_.kill(host);
  hosts_.disk_of(host).crash(world_.random());
  world_.counts().add(Fault::coordinator_killed);
}

void Restores::start_all() {
  world_.heal_all();
  for (const HostId host : hosts_.servers()) {
    if (!world_.running(host)) world_.start(host);
  }
}

void Restores::wait_until_whole() {
  wait_for_commit();
  if (!cluster_.violation_.empty()) return;
  const raft::Index committed = hosts_.coordinator(leading_host())->replica()->committed();
  cluster_.wait(kRestoredCatchesUpWithin, "a machine was restored, and its coordinator does not catch up",
                [&] { return hosts_.coordinator(machine_)->replica()->applied() >= committed; });
  cluster_.wait(kRestoredHasCopiesWithin, "a machine was restored, and its node does not get its copies", [this] {
    const auto has_all = [](const auto& range) { return range.chain.size() == 3; };
    return cluster_.all_in_place() && std::ranges::all_of(hosts_.leader()->state().ring().ranges(), has_all);
  });
  cluster_.wait(kRestoredCatchesUpWithin, "a machine was restored, and its coordinator does not become ready",
                [this] { return hosts_.coordinator(machine_)->readiness(world_.local_now(machine_)).ok(); });
}

// The restored coordinator is then a part of every majority.
void Restores::lose_other_machines() {
  if (!cluster_.violation_.empty()) return;
  const size_t machines = hosts_.coordinators().size();
  const size_t first = machine_ + 1 + world_.random().below(machines - spare_machines());
  for (size_t lost = 0; lost < spare_machines(); ++lost) hosts_.cut_power((first + lost) % machines);
  cluster_.run_for(kMicrosPerSecond);
  cluster_.wait(kCommitsAgainWithin, "a machine was restored, another one has died, and some slot is not served",
                [this] { return cluster_.all_served(); });
}

// The clients take locks all the time.
void Restores::wait_for_commit() {
  const HostId leader = leading_host();
  if (!cluster_.violation_.empty()) return;
  const raft::Index before = hosts_.coordinator(leader)->replica()->committed();
  cluster_.wait(kCommitsAgainWithin, "a majority of the coordinators runs, and commits nothing",
                [&] { return hosts_.leader() != nullptr && hosts_.leader()->replica()->committed() > before + 2; });
}

HostId Restores::leading_host() {
  cluster_.wait(kCommitsAgainWithin, "a majority of the coordinators runs, and has no leader",
                [this] { return hosts_.leader() != nullptr; });
  const auto leads = [this](HostId host) { return hosts_.coordinator(host) == hosts_.leader(); };
  return hosts_.leader() == nullptr ? machine_ : *std::ranges::find_if(hosts_.coordinators(), leads);
}

}  // namespace chainring::sim
