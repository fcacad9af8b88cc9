#include "coordinator/ring/candidates.h"

#include <algorithm>
#include <set>

#include "base/settings/worker_name.h"

namespace chainring::coordinator {
namespace {

// The names such as "cache" for which the target shows that cache-1 and cache-2 are separate nodes.
std::set<std::string_view> stems_of_separate_nodes(const RingState& ring) {
  std::set<std::string_view> stems;
  for (const IntendedRun& run : ring.target()) {
    std::set<std::string_view> in_chain;
    for (const MemberId id : run.chain) {
      const Member* const member = ring.member(id);
      const auto worker = member == nullptr ? std::nullopt : parse_worker_name(member->listed.name);
      if (worker && !in_chain.insert(worker->parent).second) stems.insert(worker->parent);
    }
  }
  return stems;
}

}  // namespace

std::vector<ring::Candidate> all_candidates(const RingState& ring, const WorkerCounts& counts) {
  WorkersByName by_name;
  for (const Member& member : ring.members()) {
    if (!member.gone()) by_name.add(member.listed.name, member.listed.failure_host);
  }
  const std::set<std::string_view> separate = stems_of_separate_nodes(ring);
  std::vector<ring::Candidate> found;
  for (const Member& member : ring.members()) {
    if (member.gone()) continue;
    const protocol::TableMember& listed = member.listed;
    const std::string_view node = node_of(listed.name, [&](std::string_view parent) {
      if (const auto count = counts.find(listed.id); count != counts.end()) return count->second > 1;
      return !ring.target().empty() && by_name.has_workers(parent) && !separate.contains(parent);
    });
    found.push_back(
        {listed.id, listed.name, listed.failure_host, listed.failure_zone, listed.weight, std::string(node)});
  }
  return found;
}

std::vector<ring::Candidate> placed_candidates(const RingState& ring, const WorkerCounts& counts) {
  std::vector<ring::Candidate> found = all_candidates(ring, counts);
  std::erase_if(found, [&](const ring::Candidate& one) { return !ring.member(one.id)->in_target(); });
  return found;
}

bool shares_node(const RingState& ring, const WorkerCounts& counts, const ring::Chain& chain) {
  std::set<std::pair<std::string_view, std::string_view>> nodes;
  return std::ranges::any_of(chain, [&](MemberId id) {
    const Member* const member = ring.member(id);
    const auto count = counts.find(id);
    if (member == nullptr || count == counts.end() || count->second <= 1) return false;
    const std::optional<WorkerName> worker = parse_worker_name(member->listed.name);
    return worker && !nodes.emplace(member->listed.failure_host, worker->parent).second;
  });
}

size_t shared_hosts(const RingState& ring, const ring::Chain& chain) {
  std::set<std::string_view> hosts;
  return static_cast<size_t>(std::ranges::count_if(chain, [&](MemberId id) {
    const Member* const member = ring.member(id);
    return member != nullptr && !hosts.insert(member->listed.failure_host).second;
  }));
}

std::vector<ring::Chain> chains_in_force(const RingState& ring) {
  std::vector<ring::Chain> chains(kSlotCount);
  for (const protocol::TableRange& range : ring.ranges()) {
    for (uint32_t slot = range.first; slot <= range.last; ++slot) chains[slot] = basis(range);
  }
  return chains;
}

}  // namespace chainring::coordinator
