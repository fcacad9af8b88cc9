#include "coordinator/status/reshard_plan.h"

#include <algorithm>
#include <cmath>
#include <map>

#include "coordinator/report/json.h"
#include "coordinator/report/reports.h"
#include "coordinator/ring/mover.h"
#include "ring/placement.h"
#include "ring/table.h"

namespace chainring::coordinator {
namespace {

struct Share : PlanReport::Member {
  bool placed = false;
};

struct Sums {
  uint32_t moves = 0;  // copies of slots to make
  uint32_t slots = 0;  // slots whose chain changes
  uint32_t heads = 0;  // slots whose head changes
  std::map<MemberId, Share> members;
};

Sums sums_of(const RingState& after, const std::vector<ring::Chain>& from, const std::vector<ring::Chain>& to) {
  Sums sums;
  for (const Member& member : after.members()) {
    if (member.gone() || after.members().superseded(member)) continue;
    Share& share = sums.members[member.listed.id];
    share.name = member.listed.name;
    share.weight = member.listed.weight;
    share.placed = member.in_target();
  }
  const auto share_of = [&](MemberId id) -> Share& { return sums.members[id]; };
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    const ring::Chain& old_chain = from[slot];
    const ring::Chain& new_chain = to[slot];
    if (old_chain != new_chain) ++sums.slots;
    if (!old_chain.empty()) ++share_of(old_chain.front()).heads_before;
    if (!new_chain.empty()) ++share_of(new_chain.front()).heads_after;
    if (!old_chain.empty() && !new_chain.empty() && old_chain.front() != new_chain.front()) ++sums.heads;
    for (const MemberId id : old_chain) {
      ++share_of(id).slots_before;
      if (!ring::contains(new_chain, id)) ++share_of(id).gives;
    }
    for (const MemberId id : new_chain) {
      ++share_of(id).slots_after;
      if (ring::contains(old_chain, id)) continue;
      ++share_of(id).receives;
      ++sums.moves;
    }
  }
  std::erase_if(sums.members, [](const auto& entry) {
    const Share& share = entry.second;
    return share.name.empty() || (!share.placed && share.slots_before == 0);
  });
  return sums;
}

// A lower bound: every member below its fair share, by weight, has to get what it lacks.
uint32_t least_moves(const Sums& sums, uint32_t copies) {
  double weights = 0;
  uint32_t placed = 0;
  for (const auto& [id, share] : sums.members) {
    if (!share.placed) continue;
    weights += static_cast<double>(share.weight);
    ++placed;
  }
  double least = 0;
  for (const auto& [id, share] : sums.members) {
    if (!share.placed) continue;
    const double fair = double{kSlotCount} * std::min(copies, placed) * static_cast<double>(share.weight) / weights;
    least += std::max(0.0, std::floor(std::min<double>(kSlotCount, fair)) - static_cast<double>(share.slots_before));
  }
  return static_cast<uint32_t>(least);
}

// How many copies every slot has at least.
int64_t fewest_copies(const std::vector<ring::Chain>& chains) {
  size_t fewest = chains.front().size();
  for (const ring::Chain& chain : chains) fewest = std::min(fewest, chain.size());
  return static_cast<int64_t>(fewest);
}

}  // namespace

Result<std::string> plan_json(const RingState& ring, const ReshardEntry* change) {
  if (ring.ranges().empty())
    return Status(ErrorCode::unavailable, "there is no ring yet: nodes have to register first");
  RingState after = ring;
  if (change != nullptr) {
    if (Status refused = after.check(*change); !refused.ok()) return refused;
    after.apply(*change);
  }
  const std::vector<ring::Chain> from = chains_in_force(ring);
  const std::vector<ring::Candidate> candidates = placed_candidates(after);
  const std::vector<ring::Chain> to = candidates.empty() ? from : ring::target_table(candidates, after.copies(), from);
  const Sums sums = sums_of(after, from, to);

  PlanReport plan{.moves = sums.moves,
                  .slots = sums.slots,
                  .heads = sums.heads,
                  .least = std::min(sums.moves, least_moves(sums, after.copies())),
                  .copies_before = ring.copies(),
                  .copies_after = after.copies(),
                  .copies_held_before = fewest_copies(from),
                  .copies_held_after = fewest_copies(to),
                  .members = {}};
  for (const auto& [id, share] : sums.members) plan.members.push_back(share);
  return json_of(plan);
}

}  // namespace chainring::coordinator
