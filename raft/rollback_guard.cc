#include "raft/rollback_guard.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/time.h"
#include "raft/configuration.h"
#include "raft/types.h"

namespace chainring::raft {

void RollbackGuard::turn_on() {
  if (!is_on()) draw_doubt();
}

std::optional<Mark> RollbackGuard::hear(std::span<const Mark> marks, const Configuration& group, Micros now) {
  // The wait begins here and not at the start, because the network may come up much later than the process.
  sure_from_ = std::min(sure_from_, now + patience_us_);
  if (marks.empty()) return std::nullopt;
  turn_on();
  const Mark own = marks_.front();
  std::erase_if(marks_, [&](const Mark& mark) { return mark.server != own.server && !is_member(group, mark.server); });
  std::optional<Mark> forgotten;
  for (const Mark& mark : marks) {
    if (mark.server == own.server && own.is_before(mark)) forgotten = mark;
    if (is_member(group, mark.server) && remember(mark)) ++revision_;
  }
  return forgotten;
}

bool RollbackGuard::remember(const Mark& mark) {
  const auto known = std::ranges::find(marks_, mark.server, &Mark::server);
  if (known == marks_.end()) {
    marks_.push_back(mark);
    return true;
  }
  if (known == marks_.begin() || !known->is_before(mark)) return false;
  *known = mark;
  return true;
}

// The mark is not raised during a doubt. Otherwise a later term from one server could hide what another one knows.
void RollbackGuard::raise_own(const Mark& own) {
  if (doubt() == 0 && marks_.front().is_before(own)) marks_.front() = own;
}

void RollbackGuard::tick(Micros now) {
  if (state_ == State::started && now >= sure_from_) end_doubt();
}

void RollbackGuard::note_rollback() {
  if (state_ != State::went_back) draw_doubt();
  state_ = State::went_back;
}

}  // namespace chainring::raft
