// The episodes of PowerCuts that need `appendfsync always`.
#include "base/text.h"
#include "coordinator/coordinator.h"
#include "node/node.h"
#include "tests/sim/power/power_cuts.h"

namespace chainring::sim {
namespace {

constexpr Micros kChangesWithin = 20 * kMicrosPerSecond;
constexpr Micros kSlowJobTakes = 30 * kMicrosPerMilli;

}  // namespace

void PowerCuts::crash_and_lose_disks() {
  std::set<std::string> lost;
  const auto survives = [&](MemberId id) {
    return !lost.contains(ring()->member(id)->listed.name) &&
           ring()->stop().append_logs.state_of(id) == protocol::LogState::complete;
  };
  const auto keeps_log = [&](const protocol::TableRange& range) {
    return std::ranges::any_of(range.chain, survives) &&
           (range.next_epoch == 0 || std::ranges::any_of(range.next_chain, survives));
  };
  for (size_t tries = 0; tries < 2 * hosts_.nodes().size(); ++tries) {
    const auto [name, is_new] = lost.insert(hosts_.name(hosts_.nodes()[random_.below(hosts_.nodes().size())]));
    if (is_new && !std::ranges::all_of(ring()->ranges(), keeps_log)) lost.erase(name);
  }
  crash(servers(), 1);
  for (const HostId node : hosts_.nodes()) {
    if (lost.contains(hosts_.name(node))) hosts_.disk_of(node).wipe();
  }
  world_.counts().add(Fault::node_disk_spoilt);
}

// The barrier is that of a failover, or the one in which a restarted node joins its chains again.
void PowerCuts::cut_in_barrier() {
  make_whole();
  write_for(0, kMicrosPerSecond);
  const HostId node = any_member();
  const auto is_in_barrier = [this] {
    return ring() == nullptr ||
           std::ranges::any_of(ring()->ranges(), [](const auto& one) { return one.next_epoch != 0; });
  };
  if (random_.percent(50)) hosts_.set_disk_time(any_member(), kSlowJobTakes);
  world_.kill(node);
  hosts_.disk_of(node).crash(random_);
  run_until(kChangesWithin, is_in_barrier);
  if (random_.percent(40)) {
    run_until(kChangesWithin, [&] { return !is_in_barrier(); });
    world_.start(node);
    run_until(kChangesWithin, is_in_barrier);
  }
  if (random_.percent(70)) run_until(kChangesWithin, [&] { return !is_in_barrier(); });
  run_for(up_to(10 * kMicrosPerMilli));
  ring() == nullptr ? crash_all() : crash_and_lose_disks();
  recover();
}

// A slow disk makes the time long in which only some logs are complete.
void PowerCuts::syncs_switched() {
  make_whole();
  write_for(0, 2 * kMicrosPerSecond);
  hosts_.set_disk_time(any_member(), kSlowJobTakes);
  const auto switch_partly = [this](const std::string& value, protocol::LogState state) {
    order_ = {"CONFIG", "SET", "appendfsync", value};
    run_until(kChangesWithin, [&] {
      return std::ranges::any_of(hosts_.nodes(), [&](HostId node) { return log_state(node) == state; });
    });
    order_.clear();
    run_for(up_to(kSlowJobTakes));
  };
  const size_t way = random_.below(4);
  switch_partly("everysec", protocol::LogState::counts);
  if (way > 0) run_for(kMicrosPerSecond + up_to(kMicrosPerSecond));
  if (way == 1) switch_partly("always", protocol::LogState::complete);
  if (way > 1) order_syncs();
  rollback_.loses_nothing = way > 1;
  crash_all();
  recover();
  order_syncs();
}

// It returns within a millisecond of the answer.
void PowerCuts::order_syncs() {
  const Operator& caller = *hosts_.the_operator();
  wait(kChangesWithin, "the operator gets no reply", [&] { return caller.has_retired(); });
  const auto is_answered = [&caller, before = caller.granted().of_duty] { return caller.granted().of_duty > before; };
  order_ = {"CONFIG", "SET", "appendfsync", "always"};
  run_until(kChangesWithin, is_answered);
  order_.clear();
  if (!is_answered()) fail("CONFIG SET appendfsync always gets no OK");
}

// [last-disk-stays]
void PowerCuts::disks_hang() {
  make_whole();
  start_writing();
  std::vector<HostId> working = hosts_.nodes();
  while (!working.empty()) {
    run_for(random_.percent(50) ? 0 : up_to(kMicrosPerSecond));
    const auto next = working.begin() + static_cast<ptrdiff_t>(random_.below(working.size()));
    hosts_.stall_disk(*next, kChangesWithin);
    working.erase(next);
  }
  world_.counts().add(Fault::node_disk_stalled);
  run_for(up_to(5 * kMicrosPerSecond));
  crash(servers(), 1);
  recover();
}

}  // namespace chainring::sim
