#include "coordinator/status/sickness_status.h"

#include "base/quantity.h"
#include "base/text.h"

namespace chainring::coordinator {
namespace {

constexpr size_t kLinksShownMax = 16;  // of each kind

// By the name of each node: how many slots have their only copy there.
std::map<std::string_view, uint32_t> only_copies(const RingState& ring) {
  std::map<std::string_view, uint32_t> slots;
  if (ring.copies() < 2 || ring.stopped() || std::ranges::count(ring.members(), true, &Member::placed) < 2)
    return slots;
  for (const protocol::TableRange& range : ring.ranges()) {
    const Member* const holder = range.chain.size() == 1 ? ring.member(range.chain.front()) : nullptr;
    if (holder != nullptr && holder->is_there()) slots[holder->listed.name] += slot_count(range);
  }
  return slots;
}

struct ShownFault {
  Problem problem;
  std::string_view label;  // of the metric, like the name
  std::string name, advice;
  std::string text = {};
};

ShownFault describe_fault(const HostFault::Key& key, const JudgedFault& fault) {
  const std::string ends = concat(fault.from_node, " to ", fault.to_node);
  const std::string check_path =
      fault.drops_large_packets ? "check the MTU of the network between their hosts"
                                : concat("check the network between their hosts, and the address ", fault.to_address,
                                         " that ", fault.to_node, " announces (announce-host, announce-port)");
  const std::string check_host =
      "check the network, the CPU and the swap of that host; if it is far away by design, raise slow-host-ms at the "
      "coordinators";
  switch (key.kind) {
    case HostFault::Kind::dead_link:
      return {Problem::link_dead, "dead link", ends, check_path};
    case HostFault::Kind::dead_to_router:
      return {Problem::link_dead, "dead link", concat("a router to ", fault.to_node), check_path};
    case HostFault::Kind::slow_host:
      return {Problem::host_slow, "slow host", key.one, check_host};
    case HostFault::Kind::flapping_host:
      return {Problem::host_flapping, "flapping host", key.one, check_host};
    case HostFault::Kind::slow_link:
      break;
  }
  return {
      Problem::link_slow, "slow link", ends,
      "check the network between their hosts; if they are far apart by design, raise slow-host-ms at the coordinators"};
}

std::vector<ShownFault> shown_faults(const StatusFacts& facts) {
  std::vector<ShownFault> shown;
  std::map<HostFault::Kind, size_t> links;
  for (const auto& [key, fault] : facts.faults) {
    if (!is_worth_naming(key, fault) || (fault.from != fault.to && ++links[key.kind] > kLinksShownMax)) continue;
    ShownFault& one = shown.emplace_back(describe_fault(key, fault));
    one.text = sickness_text(key, fault);
    if (fault.remedy == Remedy::hot_slot)
      one.advice = "find the slot with chainring status, and spread its keys or make its commands cheaper";
    if (fault.remedy == Remedy::unsharded) one.advice = "send less, or run chainring reshard --sharding yes";
    if (fault.remedy == Remedy::saturated) one.advice = "send less, add nodes, or give the hosts a faster network";
  }
  size_t routers = 0;
  for (const std::string& name : facts.cut_off_routers) {
    if (++routers > kLinksShownMax) break;
    shown.push_back({Problem::link_dead, "dead link", concat(name, " to several hosts"),
                     "check the network and the MTU of that router's host, and send its clients to another router",
                     concat("router ", name, " cannot reach the nodes of several hosts")});
  }
  return shown;
}

}  // namespace

uint32_t slots_with_one_copy(const RingState& ring) {
  uint32_t slots = 0;
  for (const auto& [name, count] : only_copies(ring)) slots += count;
  return slots;
}

void add_sickness(const RingState& ring, const StatusFacts& facts, Findings& found) {
  std::string holders;
  for (const auto& [name, count] : only_copies(ring)) append_listed(holders, name);
  if (!holders.empty()) {
    const bool all_run =
        std::ranges::all_of(ring.members(), [](const Member& one) { return !one.placed || one.is_there(); });
    const bool is_repaired = all_run && (facts.moves.learning > 0 || !facts.stop.loading.empty());
    found.add(Problem::one_copy_left,
              concat("only one copy is left of ", quantity_text(slots_with_one_copy(ring), "slot"), ", at ", holders),
              is_repaired ? "stop no node until the repair has made the other copies"
                          : "bring the other nodes back, and stop no further node until they have their copies");
  }
  for (const ShownFault& fault : shown_faults(facts)) found.add(fault.problem, fault.text, fault.advice);
  for (const std::string& name : facts.full_disks) {
    found.add(Problem::coordinator_disk_full,
              concat("the disk of coordinator ", name, " is full, so new locks may be refused"),
              "free some space on the disk of its directory");
  }
  if (const MemoryLimit& limit = facts.least_memory; is_nearly_full(facts.state_memory, limit.bytes)) {
    found.add(Problem::coordinator_memory_low,
              concat("locks, scripts and users take ", facts.state_memory * 100 / limit.bytes, " % of the ",
                     bytes_text(static_cast<int64_t>(limit.bytes)), " that coordinator ", limit.coordinator,
                     " has for them; at 100 %, new ones are refused"),
              "release locks, use SCRIPT FLUSH, or give the coordinators more memory: raise coordinator-share under "
              "`host` or `up`, or else their memory limit");
  }
  for (const auto& [name, took] : facts.slow_disks) {
    found.add(Problem::disk_slow,
              concat("the disk of ", name, " has taken ", took / kMicrosPerMilli, " ms for its last sync"),
              "if this lasts, check that disk, or move the directory to a faster one");
  }
}

void write_sickness(const StatusFacts& facts, MetricsWriter& out) {
  out.declare(Metric::coordinator_sick);
  for (const ShownFault& fault : shown_faults(facts)) out.value(Metric::coordinator_sick, 1, {fault.label, fault.name});
  for (const auto& [name, took] : facts.slow_disks) out.value(Metric::coordinator_sick, 1, {"slow disk", name});
}

}  // namespace chainring::coordinator
