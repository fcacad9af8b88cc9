// The first state of the next generation, after all coordinators of the last one were lost [next-generation].

#include <algorithm>
#include <set>
#include <utility>

#include "coordinator/state_ring.h"
#include "ring/table.h"

namespace chainring::coordinator {

using protocol::MemberState;

// Every slot passes a barrier from its chain to the same chain. Afterwards no message of the last generation is obeyed,
// wherever it comes from, and no acknowledged write is lost. A member that does not return is left out after one lease,
// as usual.
void RingState::apply(const RecoverEntry& entry) {
  if (founded() || entry.found.cluster_id == 0 || entry.table.ranges.empty()) return;
  apply(entry.found);
  rules_ = entry.table.rules;
  // Above all versions and epochs of the last generation, including those that no stated node has seen.
  version_ = epochs_ = generation_ << kGenerationShift;
  for (const protocol::TableMember& listed : entry.table.members) {
    Member& member = members_.emplace_back();
    member.listed = listed;
    member.weight_overridden = true;  // the present weights are kept
    next_member_ = std::max(next_member_, listed.id + 1);
  }
  std::sort(members_.begin(), members_.end(),
            [](const Member& a, const Member& b) { return a.listed.id < b.listed.id; });
  ranges_ = entry.table.ranges;
  std::set<MemberId> wanted;
  std::vector<IntendedRun> runs;
  for (protocol::TableRange& range : ranges_) {
    wanted.insert(range.chain.begin(), range.chain.end());
    wanted.insert(range.next_chain.begin(), range.next_chain.end());
    wanted.insert(range.goal.begin(), range.goal.end());
    append_run(runs, range.first, range.last, basis(range));
    range.goal.clear();
  }
  // A node that has returned as a new incarnation takes the place of the earlier one, even when the chains still name
  // both.
  for (Member& member : members_) {
    const auto holds_its_place = [&](const Member& same) {
      return same.listed.name == member.listed.name && same.listed.state != MemberState::leaving &&
             wanted.contains(same.listed.id);
    };
    const bool goes = member.gone() || member.listed.state == MemberState::leaving || superseded(member);
    member.placed = !goes && std::any_of(members_.begin(), members_.end(), holds_its_place);
  }
  intend(runs, false, false);
  ++placement_revision_;  // the target is computed anew
}

}  // namespace chainring::coordinator
