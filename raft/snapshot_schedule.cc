#include "raft/snapshot_schedule.h"

#include <algorithm>
#include <vector>

#include "base/check.h"
#include "raft/configuration.h"
#include "raft/limits.h"

namespace chainring::raft {

SnapshotTurn snapshot_turn_of(const Configuration& configuration, ServerId server) {
  if (!is_member(configuration, server)) return {};
  SnapshotTurn turn{0, configuration.voters.size() + configuration.learners.size()};
  for (const auto* list : {&configuration.voters, &configuration.learners}) {
    turn.rank += static_cast<uint64_t>(std::lower_bound(list->begin(), list->end(), server) - list->begin());
  }
  return turn;
}

Index next_snapshot(Index last, uint64_t every, SnapshotTurn turn) {
  ASSERT(every > 0, "snapshots by number of entries");
  const uint64_t offset = every * turn.rank / turn.members;
  const Index earliest = last + (every + 1) / 2;
  return earliest + (offset + every - earliest % every) % every;
}

uint64_t log_bytes_due(SnapshotTurn turn) {
  constexpr uint64_t kHalf = kLogBytesMax / 2;
  return kHalf + kHalf * (turn.members - 1 - turn.rank) / turn.members;
}

ServerId choose_stand_in(const Core& core, ServerId leader, std::span<const ServerId> tried) {
  // Voters in descending order, beginning below the leader and wrapping around: the one just below the leader took its
  // own snapshot last.
  std::vector<ServerId> others(core.configuration().voters.rbegin(), core.configuration().voters.rend());
  const auto below = std::find_if(others.begin(), others.end(), [&](ServerId voter) { return voter <= leader; });
  std::rotate(others.begin(), below, others.end());
  std::erase(others, leader);
  const Leader* const lead = core.leadership();
  const auto found = std::find_if(others.begin(), others.end(), [&](ServerId voter) {
    const bool in_vain = std::find(tried.begin(), tried.end(), voter) != tried.end();
    return !in_vain && lead != nullptr && lead->can_stand_in(voter) && lead->progress(voter)->match >= core.committed();
  });
  return found == others.end() ? kNobody : *found;
}

}  // namespace chainring::raft
