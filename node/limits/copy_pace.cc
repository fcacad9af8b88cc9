#include "node/limits/copy_pace.h"

#include <utility>

namespace chainring::node {
namespace {

constexpr Micros kCopyStretch = kMicrosPerMilli;
constexpr Micros kCopyTurnMax = 2 * kMicrosPerMilli;  // a longer turn had other work
constexpr Micros kRestsPerWork = 2;
constexpr Micros kRestsPerWorkMax = 7;
constexpr Micros kUrgentWorkPerRest = 4;
// So a node whose clients keep it busy for a fifth of the time takes the longest rests.
constexpr Micros kRestsPerOtherWork = 4;

}  // namespace

bool CopyPace::may_copy(Micros now) {
  if (now < rests_until_) return false;
  if (copied_at_ != kNever) worked_ += std::min(now - copied_at_, kCopyTurnMax);
  copied_at_ = kNever;
  if (worked_ < kCopyStretch) return true;
  rests_until_ = now + (mode_ == Mode::urgent ? worked_ / kUrgentWorkPerRest : kRestsPerWork * worked_);
  rests_until_max_ = now + (mode_ == Mode::yielding ? kRestsPerWorkMax : kRestsPerWork) * worked_;
  rest_begins_ = true;
  worked_ = 0;
  return false;
}

void CopyPace::note_other_work(Micros took) {
  if (std::exchange(rest_begins_, false)) return;
  rests_until_ = std::min(rests_until_ + kRestsPerOtherWork * took, rests_until_max_);
}

}  // namespace chainring::node
