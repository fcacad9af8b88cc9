#include "coordinator/ring/change_meter.h"

#include <algorithm>
#include <utility>

namespace chainring::coordinator {

void ChangeTimer::follow(const RingState& ring, Micros now) {
  const uint32_t left = ring.slots_left();
  // A new target changes the number of slots that are left. Only progress towards the same target counts as done.
  const bool has_new_target = std::exchange(target_, ring.target_revision()) != ring.target_revision();
  if (!has_new_target) slots_done_ += slots_left_ - std::min(slots_left_, left);
  slots_left_ = left;

  const std::string& change = ring.reshard().change().text;
  step_ = {};
  if (!change_.empty() && change.empty()) step_.ended = {change_, slots_done_, std::nullopt, now - since_};
  const bool moving = left != 0 || ring.target_revision() != ring.placement_revision();
  if ((moving && !moving_) || (change_.empty() && !change.empty()) || (moving && change.empty() && has_new_target)) {
    step_.begins = true;
    slots_done_ = 0;
    since_ = now;
    paused_ = 0;
    paused_at_.reset();
  }
  if (ring.reshard().paused() && !paused_at_) paused_at_ = now;
  if (!ring.reshard().paused() && paused_at_) paused_ += now - *std::exchange(paused_at_, std::nullopt);
  moving_ = moving;
  change_ = change;
}

void ChangeMeter::follow(const ChangeTimer::Step& step, const Mover::Copied& all) {
  if (step.ended && seen_whole_) {
    last_ = step.ended;
    if (const Mover::Copied own = copied(all); own.earlier_learners == 0) last_->bytes = own.bytes;
  }
  if (!step.begins) return;
  seen_whole_ = true;
  before_ = all;
}

Mover::Copied ChangeMeter::copied(const Mover::Copied& all) const {
  return {all.keys - before_.keys, all.bytes - before_.bytes, all.earlier_learners - before_.earlier_learners};
}

}  // namespace chainring::coordinator
