#include "coordinator/status/shared_machines.h"

#include <algorithm>

#include "base/quantity.h"
#include "base/text.h"
#include "ring/table.h"

namespace chainring::coordinator {
namespace {

bool is_on_one_machine(const std::vector<MemberId>& chain, const StatusFacts& facts) {
  const auto head = chain.size() < 2 ? facts.machines.end() : facts.machines.find(chain.front());
  return head != facts.machines.end() && std::ranges::all_of(chain, [&](MemberId id) {
           const auto known = facts.machines.find(id);
           return known != facts.machines.end() && known->second == head->second;
         });
}

// Whether placement takes some of these members for different machines.
bool has_several_failure_hosts(const std::vector<MemberId>& chain, const RingState& ring) {
  const Member* const head = ring.member(chain.front());
  return head != nullptr && std::ranges::any_of(chain, [&](MemberId id) {
           const Member* const member = ring.member(id);
           return member != nullptr && member->listed.failure_host != head->listed.failure_host;
         });
}

}  // namespace

void warn_of_shared_machines(const RingState& ring, const StatusFacts& facts, Findings& found) {
  uint32_t slots = 0;
  bool is_placement_misled = false;
  for (const protocol::TableRange& range : ring.ranges()) {
    if (!is_on_one_machine(range.chain, facts)) continue;
    slots += slot_count(range);
    is_placement_misled = is_placement_misled || has_several_failure_hosts(range.chain, ring);
  }
  if (slots == 0) return;
  found.add(
      Problem::copies_on_one_machine,
      concat("all copies of ", quantity_text(slots, "slot"), " may be on one machine, and would fail with it"),
      is_placement_misled
          ? "set failure-host of each node to the name of its machine, and spread the nodes over several machines, one "
            "node at a time"
          : "spread the nodes over several machines, one node at a time, unless one machine is enough for this data");
}

}  // namespace chainring::coordinator
