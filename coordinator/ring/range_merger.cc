#include "coordinator/ring/range_merger.h"

#include <algorithm>
#include <array>

namespace chainring::coordinator {
namespace {

// The indices of the ranges that begin at a seam which a barrier could remove now.
std::vector<size_t> find_seams(const Ranges& ranges, const std::function<bool(MemberId)>& is_healthy) {
  const auto rests = [](const protocol::TableRange& range) { return range.next_epoch == 0 && range.goal.empty(); };
  std::vector<size_t> seams;
  for (size_t i = 1; i < ranges.size(); ++i) {
    const bool is_seam = ranges[i - 1].chain == ranges[i].chain && rests(ranges[i - 1]) && rests(ranges[i]);
    if (is_seam && std::ranges::all_of(ranges[i].chain, std::cref(is_healthy))) seams.push_back(i);
  }
  return seams;
}

}  // namespace

std::vector<IntendedRun> slots_to_merge(const RingState& ring, bool is_moving,
                                        const std::function<bool(MemberId)>& is_healthy) {
  const Ranges& ranges = ring.ranges();
  const std::vector<size_t> seams = find_seams(ranges, is_healthy);
  if (seams.size() <= kSeamsMax) return {};

  std::array<std::vector<size_t>, kSlotCount / kSlotsPerBlock> by_block;
  for (const size_t seam : seams) {
    if (ranges[seam].first % kSlotsPerBlock != 0) by_block[ranges[seam].first / kSlotsPerBlock].push_back(seam);
  }
  const auto skip_if_moving = [&](Slot first, Slot last, const protocol::TableRange& range, const IntendedRun& run) {
    if (range.chain == run.chain) return;
    for (uint32_t block = first / kSlotsPerBlock; block <= last / kSlotsPerBlock; ++block) by_block[block].clear();
  };
  if (is_moving && seams.size() <= kSeamsWhileMovingMax) for_each_part(ranges, ring.target(), skip_if_moving);

  std::vector<IntendedRun> runs;
  for (const size_t seam : *std::ranges::max_element(by_block, {}, [](const auto& block) { return block.size(); })) {
    const uint32_t block_first = ranges[seam].first / kSlotsPerBlock * kSlotsPerBlock;
    const uint32_t first =
        std::max<uint32_t>(ranges[seam - 1].first, runs.empty() ? block_first : runs.back().last + 1u);
    const uint32_t last = std::min<uint32_t>(ranges[seam].last, block_first + kSlotsPerBlock - 1);
    append_run(runs, static_cast<Slot>(first), static_cast<Slot>(last), ranges[seam].chain);
  }
  return runs;
}

}  // namespace chainring::coordinator
