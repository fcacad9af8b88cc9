#include "coordinator/ring/change_meter.h"

#include <algorithm>
#include <utility>

namespace chainring::coordinator {

void ChangeMeter::begin() {
  seen_whole_ = false;
  before_ = {};
  last_.reset();
}

void ChangeMeter::follow(const RingState& ring, const Mover::Copied& copied, Micros now) {
  const uint32_t left = ring.slots_left();
  // A new target changes the number of slots that are left. Only progress towards the same target counts as done.
  const bool has_new_target = std::exchange(target_, ring.target_revision()) != ring.target_revision();
  if (!has_new_target) slots_done_ += slots_left_ - std::min(slots_left_, left);
  slots_left_ = left;

  const std::string& change = ring.reshard().change().text;
  if (!change_.empty() && change.empty() && seen_whole_) {
    const Mover::Copied all = this->copied(copied);
    last_ = {change_, slots_done_, all.earlier_learners == 0 ? std::optional(all.bytes) : std::nullopt, now - since_};
  }
  const bool moving = left != 0 || ring.target_revision() != ring.placement_revision();
  if ((moving && !moving_) || (change_.empty() && !change.empty()) || (moving && change.empty() && has_new_target)) {
    seen_whole_ = true;
    slots_done_ = 0;
    before_ = copied;
    since_ = now;
    paused_ = 0;
    paused_at_.reset();
  }
  if (ring.reshard().paused() && !paused_at_) paused_at_ = now;
  if (!ring.reshard().paused() && paused_at_) paused_ += now - *std::exchange(paused_at_, std::nullopt);
  moving_ = moving;
  change_ = change;
}

Mover::Copied ChangeMeter::copied(const Mover::Copied& all) const {
  return {all.keys - before_.keys, all.bytes - before_.bytes, all.earlier_learners - before_.earlier_learners};
}

}  // namespace chainring::coordinator
