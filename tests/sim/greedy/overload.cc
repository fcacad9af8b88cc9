#include "tests/sim/greedy/overload.h"

#include <algorithm>

#include "base/settings/memory_budget.h"
#include "base/text.h"
#include "coordinator/coordinator.h"
#include "node/node.h"
#include "protocol/slot.h"
#include "tests/sim/greedy/loads.h"

namespace chainring::sim {
namespace {

constexpr int64_t kSmallNodeBytes = 128 << 20;
constexpr int64_t kSmallRouterBytes = 64 << 20;
constexpr size_t kFiniteSocketBytes = 256 << 10;
constexpr int64_t kNarrowBytesPerUs = 5, kWideBytesPerUs = 125;  // 40 Mbit/s and 1 Gbit/s
constexpr Micros kOverloadLookEvery = 50 * kMicrosPerMilli;
constexpr Micros kOverloadEndsWithin = 120 * kMicrosPerSecond;
constexpr Micros kUsualWaitMost = 80 * kMicrosPerMilli;
constexpr Micros kOverloadedWaitMost = 3 * kMicrosPerSecond;  // request-timeout-ms

std::vector<HostId> nodes_and_routers(const Hosts& hosts) {
  std::vector<HostId> all = hosts.servers();
  std::erase_if(all, [&](HostId host) { return hosts.is_coordinator(host); });
  return all;
}

// What is left if the node is full of data. A quarter of that is for the kernel and for free pages, which are not
// measured here.
int64_t bytes_for_load(const Hosts& hosts, HostId host) {
  int64_t spare = hosts.is_node(host) ? kSmallNodeBytes - kNodeBaseBytes - automatic_maxmemory(kSmallNodeBytes) : 0;
  if (std::ranges::count(hosts.routers(), host) != 0) spare += kSmallRouterBytes - kOtherProcessBaseBytes;
  return spare / 4 * 3;
}

}  // namespace

void Overload::adapt(Shape& shape) {
  shape = {.nodes = 3,
           .reads_keep_to_heads = shape.reads_keep_to_heads,
           .node_memory = kSmallNodeBytes,
           .router_memory = kSmallRouterBytes,
           .socket_bytes = kFiniteSocketBytes};
}

void Overload::adapt_to_faults(Shape& shape) {
  shape.router_memory = kSmallRouterBytes;
  shape.socket_bytes = kFiniteSocketBytes;
  shape.piece_bytes = 0;
  shape.long_per_mille = 10;  // so that the clients whose histories are judged fill their windows, too
}

HostId Overload::start_crowd(World& world, const Crowd::Plan& plan) {
  const auto make = [plan](Transport& transport, Random&, Log&) { return std::make_unique<Crowd>(plan, transport); };
  const HostId host = world.add_host(plan.name, 0, make, 0);
  world.start(host);
  return host;
}

Overload::Overload(Cluster& cluster)
    : cluster_(cluster),
      world_(cluster.world_),
      hosts_(cluster.hosts_),
      metered_(nodes_and_routers(hosts_)),
      heaps_(world_, metered_),
      heaps_at_rest_(heaps_.read()),
      peaks_(metered_.size()) {}

RunReport Overload::run() {
  const uint16_t router = hosts_.router_port(0);
  cluster_.run_for(kMicrosPerSecond);
  const HostId neighbour = start(loads::neighbour(router));
  static_cast<void>(start(loads::lock_renewer(router)));
  watch_until_done({start(loads::loader(router))});
  heaps_at_rest_ = heaps_.read();
  std::ranges::fill(peaks_, 0);
  world_.on_close = [this](HostId host, HostId other) {
    if (std::max(host, other) > metered_.back()) return;
    // A link through a follower, which relays it to the leader, lasts only for a limited time.
    const HostId lower = std::min(host, other);
    const bool is_within_group = hosts_.is_coordinator(std::max(host, other));
    if (is_within_group || (hosts_.is_coordinator(lower) && !hosts_.coordinator(lower)->leads())) return;
    cluster_.violate(concat(world_.name(host), " closed its link with ", world_.name(other)));
  };

  RunReport report;
  const Micros began = world_.now();
  const std::vector<HostId> greedy = start_greedy_clients();
  // The clients of a node follow no redirection.
  const bool moves_keys = cluster_.notebook_.keys_move && description_.find("direct") == std::string::npos;
  if (moves_keys) {
    world_.start(hosts_.operator_host());
    hosts_.the_operator()->retire();
    hosts_.the_operator()->move_keys(true);
  }
  watch_until_done(greedy);
  if (moves_keys) {
    hosts_.the_operator()->move_keys(false);
    cluster_.wait(kOverloadEndsWithin, "the load has ended, and keys still move",
                  [this] { return hosts_.the_operator()->has_retired() && cluster_.all_in_place(); });
    report.ring_changes = hosts_.the_operator()->granted();
  }
  world_.say("the load", concat("took ", (world_.now() - began) / kMicrosPerMilli, " ms: ", description_));
  watch_for(kMicrosPerSecond);
  report.longest_wait = check_wait(neighbour, kOverloadedWaitMost, "during");
  watch_for(kMicrosPerSecond / 2);
  check_wait(neighbour, kUsualWaitMost, "a second after");
  world_.on_close = nullptr;

  for (size_t i = 0; i < metered_.size(); ++i) {
    world_.say(world_.name(metered_[i]), concat("took at most ", peaks_[i] >> 10, " KiB for the load"));
  }
  for (const HostId host : crowds_) report.answered += crowd(host).answered();
  if (!cluster_.violation_.empty()) report.violation = concat(description_, ": ", cluster_.violation_);
  return report;
}

HostId Overload::start(const Crowd::Plan& plan) { return crowds_.emplace_back(start_crowd(world_, plan)); }

std::vector<HostId> Overload::start_greedy_clients() {
  const Slot slot = hosts_.slot_at(hosts_.nodes()[0], loads::kFeed);
  const MemberId member = hosts_.node(hosts_.nodes()[0])->table().range(slot).chain.front();
  const auto is_head = [&](HostId host) { return hosts_.node(host)->self() == member; };
  const uint16_t head = world_.port(*std::ranges::find_if(hosts_.nodes(), is_head));
  const std::vector<Crowd::Plan> all = loads::greedy({hosts_.router_port(0), head});
  const uint64_t first = (cluster_.plan_.seed - 1) % all.size(), round = (cluster_.plan_.seed - 1) / all.size();
  std::vector<Crowd::Plan> chosen = {all[first]};
  if (round >= 2) {
    const uint64_t second = (first + 1 + world_.random().below(all.size() - 1)) % all.size();
    chosen.push_back(loads::greedy({hosts_.router_port(world_.random().below(2)), head})[second]);
  }
  world_.faults().bytes_per_us = round % 2 == 0 ? kNarrowBytesPerUs : kWideBytesPerUs;
  std::vector<HostId> started;
  for (const Crowd::Plan& plan : chosen) {
    append_text(description_, plan.name, ", ");
    started.push_back(start(plan));
  }
  append_text(description_, world_.faults().bytes_per_us * 8, " Mbit/s");
  return started;
}

void Overload::watch_until_done(const std::vector<HostId>& crowds) {
  const Micros until = world_.now() + kOverloadEndsWithin;
  while (cluster_.violation_.empty() &&
         !std::ranges::all_of(crowds, [&](HostId host) { return crowd(host).is_done(); })) {
    if (world_.now() >= until) cluster_.violate("clients still wait for replies");
    watch_for(kOverloadLookEvery);
  }
}

void Overload::watch_for(Micros length) {
  for (Micros passed = 0; passed < length && cluster_.violation_.empty(); passed += kOverloadLookEvery) {
    cluster_.run_for(kOverloadLookEvery);
    for (const HostId host : crowds_) cluster_.violate(crowd(host).complaint());
    check_memory();
  }
}

void Overload::check_memory() {
  const std::vector<int64_t> heaps = heaps_.read();
  for (size_t i = 0; i < metered_.size(); ++i) {
    const int64_t heap = heaps[i] - heaps_at_rest_[i], allowed = bytes_for_load(hosts_, metered_[i]);
    const auto [input, output] = world_.buffered(metered_[i]);
    peaks_[i] = std::max(peaks_[i], heap + static_cast<int64_t>(input + output));
    if (peaks_[i] <= allowed) continue;
    cluster_.violate(concat("[auto-fits] ", world_.name(metered_[i]), " has ", allowed >> 10,
                            " KiB for the load, and uses ", input >> 10, " for input, ", output >> 10,
                            " for output and ", heap >> 10, " for the rest"));
  }
}

Micros Overload::check_wait(HostId neighbour, Micros most, std::string_view when) {
  const Micros waited = crowd(neighbour).take_longest_wait();
  const std::string text = concat("waited for ", waited / kMicrosPerMilli, " ms ", when, " the overload");
  world_.say("the neighbour", text);
  if (waited > most) cluster_.violate(concat("the neighbour ", text));
  return waited;
}

}  // namespace chainring::sim
