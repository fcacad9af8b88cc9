#include "coordinator/status/presence.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "base/settings/worker_name.h"
#include "coordinator/ring/node_count.h"

namespace chainring::coordinator {
namespace {

using NodeNames = std::set<std::string_view>;

// The name of the node of which this member is a worker, or else its own name.
std::string_view owning_node(const Member& member, const RingState& ring, const StatusFacts& facts) {
  return node_of(member.listed.name, [&](std::string_view node) {
    return facts.workers.contains(node) ||
           ring.reshard().holdouts().reason_of(node) == Holdouts::Reason::removed_with_workers;
  });
}

NodeNames nodes_with_a_place(const RingState& ring, const StatusFacts& facts) {
  NodeNames nodes;
  for (const Member& member : ring.members()) {
    if (member.placed && !member.gone()) nodes.insert(owning_node(member, ring, facts));
  }
  return nodes;
}

// The count without the nodes below it that an operator has taken out of the ring.
size_t still_wanted(uint32_t count, const NodeNames& placed, const RingState& ring, const StatusFacts& facts) {
  std::set<uint64_t> removed;
  for (const Member& member : ring.members()) {
    const std::string_view node = owning_node(member, ring, facts);
    if (placed.contains(node) || !ring.reshard().holdouts().reason_of(member.listed.name)) continue;
    if (const auto ordinal = ordinal_of(node); ordinal && *ordinal < count) removed.insert(*ordinal);
  }
  return count - removed.size();
}

}  // namespace

void write_presence(const RingState& ring, const StatusFacts& facts, std::optional<uint32_t> wanted,
                    MetricsWriter& out) {
  // Two disks can have one name while a coordinator is replaced, and a name must have only one sample.
  std::map<std::string_view, bool> voters;
  for (const CoordinatorStatus& coordinator : facts.coordinators) {
    if (coordinator.voter) voters[coordinator.name] |= coordinator.state != CoordinatorState::unreachable;
  }
  out.declare(Metric::coordinator_voter_up);
  for (const auto& [name, is_up] : voters) out.value(Metric::coordinator_voter_up, is_up ? 1 : 0, {name});

  const NodeNames placed = nodes_with_a_place(ring, facts);
  const size_t expected = wanted ? still_wanted(*wanted, placed, ring, facts) : 0;
  out.value(Metric::coordinator_nodes, placed.size());
  out.declare(Metric::coordinator_nodes_wanted);
  if (wanted) out.value(Metric::coordinator_nodes_wanted, expected);

  // No command removes a node that is gone. So it counts only while the ring needs it, or its alert would never end.
  const bool needs_gone_nodes = placed.size() < std::max<size_t>(expected, ring.copies());
  NodeNames missing;
  for (size_t i = 0; i < ring.members().size(); ++i) {
    const Member& member = ring.members()[i];
    // A new leader assumes that every member has a lease, so the state counts too.
    const bool runs = member.is_there() && facts.lease_ms[i] > 0;
    if (member.placed && !runs && (!member.gone() || needs_gone_nodes)) missing.insert(member.listed.name);
  }
  out.declare(Metric::coordinator_node_missing);
  for (const std::string_view name : missing) out.value(Metric::coordinator_node_missing, 1, {name});
}

}  // namespace chainring::coordinator
