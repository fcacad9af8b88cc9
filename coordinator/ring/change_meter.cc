#include "coordinator/ring/change_meter.h"

#include <algorithm>
#include <utility>

#include "ring/table.h"

namespace chainring::coordinator {
namespace {

// A change of one slot's chain counts like so many bytes, so that empty slots have a pace too.
constexpr double kStepBytes = 64;
// The part of a change that the spreading of the keys stands for, if the change begins with that.
constexpr double kSpreadingShare = 0.5 * MoveProgress::kWhole;
// After so long without any advance, the pace is reported as zero.
constexpr Micros kStandstillAfter = 5 * kMicrosPerSecond;
constexpr Micros kListedAfter = 4 * kMicrosPerSecond;
// A move often begins with a trickle. So before it has advanced for a whole window, the time left is estimated only if
// the work that is left is at most so many times the work that was measured.
constexpr double kEarlyExtrapolationMax = 20;
constexpr double kSecondsLeftMax = 1e8;

}  // namespace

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
  const bool is_rollback = !change.empty() && ring.reshard().change().undo_copies == 0;
  step_.rolls_back = !std::exchange(is_rollback_, is_rollback) && is_rollback;
  const bool has_waited = moving && change.empty() && has_new_target && slots_done_ == 0;
  if ((moving && !moving_) || (change_.empty() && !change.empty()) || has_waited) {
    step_.begins = true;
    slots_done_ = 0;
    since_ = now;
  }
  moving_ = moving;
  change_ = change;
}

void ChangeMeter::follow(const ChangeTimer::Step& step, const Mover::Copied& all) {
  if (step.ended && seen_whole_) {
    last_ = step.ended;
    if (const Mover::Copied own = copied(all); own.earlier_learners == 0) last_->bytes = own.bytes;
  }
  if (step.begins || step.rolls_back) start_from_zero(all);
  if (!backlog_) sample_at_ = 0;
  if (!step.begins) return;
  seen_whole_ = true;
  before_ = all;
}

void ChangeMeter::start_from_zero(const Mover::Copied& all) {
  backlog_.reset();
  samples_.clear();
  share_ = 0;
  progress_ = {};
  sampled_ = all;
}

void ChangeMeter::on_learned(const protocol::Learned& statement) {
  std::bitset<kSlotCount>& slots = complete_[statement.member].reset();
  for (const auto* runs : {&statement.runs, &statement.settling}) {
    for (const protocol::LearnedRun& run : *runs) {
      for (uint32_t slot = run.first; slot <= run.last && slot < kSlotCount; ++slot) slots.set(slot);
    }
  }
}

void ChangeMeter::on_keys_spread(uint64_t moved, uint64_t keys) {
  if (keys == 0) return;
  share_ = std::max(share_, kSpreadingShare * static_cast<double>(std::min(moved, keys)) / static_cast<double>(keys));
}

ChangeMeter::Backlog ChangeMeter::backlog_of(const RingState& ring, const MemoryByMember& memory,
                                             const std::vector<double>& sizes) const {
  Backlog backlog{.copies = std::vector<double>(kSlotCount), .target = ring.target_revision()};
  std::vector<double> lacking;
  const auto add_copies = [&](MemberId id, Slot first, Slot last, bool learns) {
    lacking.assign(last - first + 1u, 1);
    if (const auto own = memory.find(id); own != memory.end()) {
      for (const protocol::SlotBytes& held : own->second.largest) {
        if (held.slot < first || held.slot > last) continue;
        lacking[held.slot - first] = std::max(0.0, 1 - static_cast<double>(held.all) / (sizes[held.slot] + 1));
      }
    }
    const auto complete = learns ? complete_.find(id) : complete_.end();
    double bytes = 0;
    for (uint32_t slot = first; slot <= last; ++slot) {
      if (complete != complete_.end() && complete->second[slot]) continue;
      backlog.copies[slot] += lacking[slot - first];
      bytes += lacking[slot - first] * sizes[slot];
    }
    backlog.work += bytes;
    if (ring.member(id) == nullptr || !ring.member(id)->is_there()) backlog.blocked += bytes;
  };
  for_each_part(ring.ranges(), ring.target(),
                [&](Slot first, Slot last, const protocol::TableRange& range, const IntendedRun& run) {
                  if (range.chain == run.chain) return;
                  uint32_t joining = 0;
                  for (const MemberId id : run.chain) {
                    if (ring::contains(range.chain, id)) continue;
                    ++joining;
                    add_copies(id, first, last, ring::contains(range.goal, id));
                  }
                  backlog.steps += std::max(joining, 1u) * (last - first + 1u);
                });
  backlog.work += backlog.steps * kStepBytes;
  return backlog;
}

void ChangeMeter::sample(const RingState& ring, const MemoryByMember& memory, const Mover::Copied& all, bool waits,
                         Micros now) {
  sample_at_ = now + kSampleEvery;
  std::erase_if(complete_, [&](const auto& one) { return !is_named(ring.ranges(), one.first); });
  if (ring.target_revision() != ring.placement_revision()) return backlog_.reset();
  if (ring.slots_left() == 0) return start_from_zero(all);
  const std::vector<double> sizes = bytes_by_slot(ring.ranges(), memory);
  Backlog backlog = backlog_of(ring, memory, sizes);
  Sample done{now, 0, 0, all.bytes};
  // Both backlogs are weighed with today's sizes, so that clients' writes are neither progress nor a setback.
  if (backlog_ && backlog_->target == backlog.target) {
    for (uint32_t slot = 0; slot < kSlotCount; ++slot)
      done.work += (backlog_->copies[slot] - backlog.copies[slot]) * sizes[slot];
    done.steps = std::max(0.0, backlog_->steps - backlog.steps);
    done.work = std::max(0.0, done.work) + done.steps * kStepBytes;
  }
  // New work slows the share down, and does not lower it.
  const MoveProgress& recorded = ring.reshard().done().progress;
  share_ = std::max<double>(share_, recorded.share);
  share_ += (MoveProgress::kWhole - share_) * done.work / (done.work + backlog.work);
  progress_ = {std::min(static_cast<uint32_t>(share_), MoveProgress::kWhole - 1),
               std::max(progress_.keys, recorded.keys) + all.keys - sampled_.keys,
               std::max(progress_.bytes, recorded.bytes) + all.bytes - sampled_.bytes};
  sampled_ = all;
  backlog_ = std::move(backlog);
  if (waits) samples_.clear();
  const auto is_still = [&](const Sample& one) { return one.work == 0 && one.bytes == samples_.front().bytes; };
  if (std::ranges::all_of(samples_, is_still)) still_until_ = samples_.empty() ? now : samples_.back().at;
  samples_.push_back(done);
  while (samples_.front().at < now - kWindow) samples_.pop_front();
}

std::optional<ChangeMeter::Pace> ChangeMeter::pace() const {
  if (!backlog_ || samples_.front().at == samples_.back().at) return std::nullopt;
  double work = 0, steps = 0;
  for (size_t i = 1; i < samples_.size(); ++i) {
    work += samples_[i].work;
    steps += samples_[i].steps;
  }
  const auto bytes = static_cast<double>(samples_.back().bytes - samples_.front().bytes);
  const Micros span = samples_.back().at - samples_.front().at;
  // The first part of a large slot arrives before its learner lists the slot.
  if (work == 0 || span < kListedAfter) work = std::max(work, bytes);
  if (work == 0) return span < kStandstillAfter ? std::nullopt : std::optional(Pace());
  const double seconds = static_cast<double>(span) / kMicrosPerSecond;
  Pace measured{bytes / seconds, steps / seconds, std::nullopt};
  const Micros advancing = samples_.back().at - still_until_;
  const double extrapolation = (backlog_->work - backlog_->blocked) / work;
  if (advancing < kWindow && extrapolation > kEarlyExtrapolationMax) return measured;
  const double left = extrapolation * static_cast<double>(std::min(span, advancing));
  measured.left = static_cast<Micros>(std::min(left, kSecondsLeftMax * kMicrosPerSecond));
  return measured;
}

Mover::Copied ChangeMeter::copied(const Mover::Copied& all) const {
  return {all.keys - before_.keys, all.bytes - before_.bytes, all.earlier_learners - before_.earlier_learners};
}

}  // namespace chainring::coordinator
