#include "coordinator/ring/next_chain.h"

#include <algorithm>
#include <iterator>

#include "ring/table.h"

namespace chainring::coordinator {

ring::Chain newcomers_of(const ring::Chain& wanted, const ring::Chain& chain) {
  ring::Chain found;
  std::ranges::copy_if(wanted, std::back_inserter(found), [&](MemberId id) { return !ring::contains(chain, id); });
  return found;
}

ring::Chain reachable_target(const RingState& ring, const WorkerCounts& workers, const ring::Chain& chain,
                             const ring::Chain& target, const std::function<bool(MemberId)>& is_available) {
  ring::Chain reachable;
  std::ranges::copy_if(target, std::back_inserter(reachable), std::cref(is_available));
  for (const MemberId id : chain) {
    if (reachable.size() == target.size() || !is_available(id) || ring::contains(reachable, id)) continue;
    reachable.push_back(id);
    if (shared_hosts(ring, reachable) > shared_hosts(ring, target) || shares_node(ring, workers, reachable))
      reachable.pop_back();  // [copies-apart]
  }
  const auto copies = static_cast<size_t>(std::ranges::count_if(chain, std::cref(is_available)));
  return reachable.size() > copies ? reachable : target;
}

ring::Chain second_holders(const RingState& ring, MemberId holder, const ring::Chain& wanted) {
  for (const auto domain : {&protocol::TableMember::failure_zone, &protocol::TableMember::failure_host}) {
    ring::Chain apart = wanted;
    std::erase_if(apart, [&](MemberId id) {
      return shared_hosts(ring, {holder, id}) != 0 ||
             ring.member(id)->listed.*domain == ring.member(holder)->listed.*domain;
    });
    if (!apart.empty()) return apart;
  }
  return ring::contains(wanted, holder) ? newcomers_of(wanted, {holder}) : ring::Chain{};
}

bool has_joining_member(const RingState& ring, const std::vector<IntendedRun>& runs) {
  return std::ranges::any_of(ring.members(), [&](const Member& member) {
    const auto has_it = [&](const ring::Chain& chain) { return ring::contains(chain, member.listed.id); };
    return member.listed.state == protocol::MemberState::joining &&
           std::ranges::any_of(runs, has_it, &IntendedRun::chain) &&
           std::ranges::none_of(ring.ranges(), has_it, &protocol::TableRange::goal);
  });
}

void keep_tail(const ring::Chain& chain, ring::Chain& wanted) {
  if (!chain.empty() && std::erase(wanted, chain.back()) != 0) wanted.push_back(chain.back());
}

}  // namespace chainring::coordinator
