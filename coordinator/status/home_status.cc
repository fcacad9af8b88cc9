#include "coordinator/status/home_status.h"

#include "base/text.h"
#include "base/utf8.h"

namespace chainring::coordinator {

std::optional<HomeReport> home_report(const RingState& ring, const StatusFacts& facts) {
  if (!ring.has_home() || ring.ranges().empty()) return std::nullopt;
  HomeReport report;
  for (const MemberId id : ring.range_of(protocol::kHomeSlot).chain)
    report.nodes.push_back(ring.member(id)->listed.name);
  MemoryByMember memory;
  for (const auto& [id, load] : facts.loads) memory[id] = memory_of(load);
  const HomeSizes sizes = home_sizes(ring, memory).value_or(HomeSizes());
  report.bytes = static_cast<int64_t>(sizes.home);
  report.spread_bytes = static_cast<int64_t>(sizes.all - sizes.home);
  const std::vector<std::string> kinds = protocol::spread_kinds(ring.rules());
  report.spread_rules = std::ssize(kinds);
  for (size_t i = 0; facts.shows_rules && i < kinds.size(); ++i) report.spread_kinds.push_back(printable(kinds[i]));
  report.has_outgrown =
      (facts.spreading.moves_keys() || facts.spreading.lacks_figures) && facts.spreading_refusal.empty();
  return report;
}

std::optional<StatusReport::Suggestion> suggest_spreading(const RingState& ring, const StatusFacts& facts) {
  if (!ring.has_home() || ring.is_moving_keys()) return std::nullopt;
  uint8_t traits = 0;
  for (const auto& [id, load] : facts.loads) traits |= load.traits;
  if (!ring.is_unsharded() && has_cluster_clients(traits)) {
    return {{"sharding",
             "cluster clients use the nodes, and are redirected for the keys that are at home",
             "spread all keys with chainring reshard --sharding yes",
             {}}};
  }
  const Spreading& found = facts.spreading;
  if (facts.spreading_refusal.empty() && (!found.stays_too_large || found.moves_keys())) return std::nullopt;
  StatusReport::Suggestion suggestion{
      "sharding", "so many keys stay at home that the memory of the other nodes is not used", {}, {}};
  if (!facts.spreading_refusal.empty()) {
    suggestion.next = concat("let the leader spread them, which was refused because ", facts.spreading_refusal);
  } else if (facts.shows_rules && !found.suggested.empty()) {
    for (const auto& kind : found.suggested)
      suggestion.rules.push_back(concat(protocol::kSpreadRuleMark, kind.pattern));
    suggestion.next = concat("unless these keys belong to a queue, run chainring rules add '",
                             printable(suggestion.rules.front()), '\'');
  } else {
    suggestion.next =
        "find the largest kinds with chainring top and spread them with chainring rules, or spread all keys with "
        "chainring reshard --sharding yes";
  }
  return suggestion;
}

}  // namespace chainring::coordinator
