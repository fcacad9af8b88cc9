#include "coordinator/ring/spreading.h"

#include <algorithm>

namespace chainring::coordinator {

bool outgrows_one_chain(const RingState& ring, const WorkerCounts& workers) {
  const RingChange& change = ring.reshard().change();
  const auto is_added = [&](const RingChange::Undo& before) {
    const Member* const member = ring.members().newest(before.name);
    return !before.placed && member != nullptr && member->placed;
  };
  if (ring.copies() >= change.undo_copies && std::ranges::none_of(change.undo, is_added)) return false;
  std::vector<ring::Candidate> running = placed_candidates(ring, workers);
  std::erase_if(running, [&](const ring::Candidate& one) { return !ring.member(one.id)->is_there(); });
  return running.size() > ring::chain_length(running, ring.copies());
}

bool awaits_spreading(const RingState& ring, const WorkerCounts& workers) {
  const bool has_keys_to_spread = ring.is_unsharded() || protocol::has_unsharded_rule(ring.key_move().previous_rules);
  return has_keys_to_spread && outgrows_one_chain(ring, workers);
}

std::optional<TargetEntry> target_with_same_head(const RingState& ring) {
  static_assert(protocol::kUnshardedSlot == 0, "it is in the first range and in the first run");
  const protocol::TableRange& range = ring.ranges().front();
  if (!ring.is_unsharded() || ring.target().empty() || range.chain.empty() || range.next_epoch != 0)
    return std::nullopt;
  ring::Chain chain = ring.target().front().chain;
  const auto head = std::ranges::find(chain, range.chain.front());
  if (head == chain.begin() || head == chain.end()) return std::nullopt;
  std::ranges::rotate(chain, head);
  TargetEntry entry{ring.target_revision(), {{0, 0, std::move(chain)}}};
  for (const IntendedRun& run : ring.target()) {
    if (run.last > 0) append_run(entry.runs, std::max<Slot>(run.first, 1), run.last, run.chain);
  }
  // The state would ignore a target with a member that it has forgotten.
  if (!ring.members().well_formed(entry.runs, false)) return std::nullopt;
  return entry;
}

}  // namespace chainring::coordinator
