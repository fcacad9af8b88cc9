#include "coordinator/group/cluster_clock.h"

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "base/text.h"

namespace chainring::coordinator {
namespace {

constexpr Micros kCountsAfter = 60 * kMicrosPerSecond;
constexpr Micros kHeardFor = 5 * ClusterClock::kInterval;  // a clock counts so long after it was last told

Millis ahead_of(Micros mono, Millis wall) { return wall - mono / kMicrosPerMilli; }

}  // namespace

void ClusterClock::on_reading(uint64_t coordinator, Millis wall, Micros now, Micros round_trip) {
  std::erase_if(readings_, [&](const auto& entry) { return now - entry.second.at > kHeardFor; });
  const auto last = readings_.find(coordinator);
  if (known())
    note_change(last == readings_.end() ? *ahead_of_mono_ : last->second.ahead_of_mono, ahead_of(now, wall), now);
  readings_[coordinator] = {now, ahead_of(now, wall), now - round_trip};
}

void ClusterClock::on_node_reading(uint64_t member, Millis wall, Micros now) {
  if (is_alone_ && wall > 0) node_readings_[member] = {now, ahead_of(now, wall)};
}

void ClusterClock::note_change(Millis from, Millis to, Micros now) {
  if (to - from < kClockStepFrom) return;
  step_seen_at_ = now;
  wants_readings_ = true;
}

// Of an even number of clocks, the two in the middle are asked, and the one nearer to the time so far counts. At the
// beginning the later one counts: a time that is set back afterwards lets no key expire early.
Millis ClusterClock::median(Now now) const {
  std::vector<Millis> clocks = {ahead_of(now.mono, now.wall)};
  for (const auto& [coordinator, reading] : readings_) {
    if (now.mono - reading.at <= kHeardFor) clocks.push_back(reading.ahead_of_mono);
  }
  std::sort(clocks.begin(), clocks.end());
  const Millis earlier = clocks[(clocks.size() - 1) / 2];
  const Millis later = clocks[clocks.size() / 2];
  const bool earlier_is_nearer = ahead_of_mono_ && *ahead_of_mono_ - earlier < later - *ahead_of_mono_;
  return earlier_is_nearer ? earlier : later;
}

void ClusterClock::learn(Millis time, Now now) {
  if (time == 0) return;
  if (!known()) {
    learns_until_ = now.mono + kHeardFor;
    follow(time, now.mono);
  } else if (now.mono < learns_until_) {
    follow(no_earlier(time, at(now)), now.mono);
  }
}

void ClusterClock::begin(Now now) {
  if (!ahead_of_mono_) ahead_of_mono_ = median(now);
}

void ClusterClock::begin_leading() {
  medians_.clear();
  own_.reset();
  before_step_.reset();
}

Millis ClusterClock::steer(Now now) {
  if (!known()) return 0;
  const Millis before = *ahead_of_mono_, own = ahead_of(now.mono, now.wall);
  note_change(std::exchange(own_, own).value_or(before), own, now.mono);
  follow_step(now);
  follow_medians(now);
  return *ahead_of_mono_ - before;
}

// The tolerance is half of what the leader's clock is ahead, so no node shows both that clock and the time of keys.
bool ClusterClock::some_node_shows(Millis clock, Micros now) const {
  return std::ranges::any_of(node_readings_, [&](const auto& entry) {
    return now - entry.second.at <= kHeardFor &&
           std::abs(entry.second.ahead_of_mono - clock) < (*own_ - *ahead_of_mono_) / 2;
  });
}

// Whether the only coordinator has stepped ahead, and some node has not.
bool ClusterClock::is_disputed(Micros now) const {
  return is_alone_ && *own_ - *ahead_of_mono_ >= kClockStepFrom && some_node_shows(*ahead_of_mono_, now);
}

// Returns how far most clocks are ahead of the time of keys, or 0 if that is no step.
Millis ClusterClock::confirmed_step(Micros now) const {
  std::vector<Millis> steps;
  // An earlier reading does not count, because two clocks that are wrong in turn would look like a majority.
  const auto count = [&](Millis clock, Micros asked_at) {
    if (asked_at >= step_seen_at_ && clock - *ahead_of_mono_ >= kClockStepFrom)
      steps.push_back(clock - *ahead_of_mono_);
  };
  count(*own_, now);
  if (is_alone_) {
    const bool has_heard_nodes = medians_.size() > 1;
    return !steps.empty() && has_heard_nodes && some_node_shows(*own_, now) && !is_disputed(now) ? steps[0] : 0;
  }
  size_t heard = 1;
  for (const auto& [coordinator, reading] : readings_) {
    if (now - reading.at > kHeardFor) continue;
    ++heard;
    count(reading.ahead_of_mono, reading.asked_at);
  }
  const size_t needed = std::max<size_t>(heard / 2 + 1, 2);
  if (steps.size() < needed) return 0;
  std::ranges::sort(steps);
  return steps[steps.size() - needed];
}

// A key that is written between the step of the clocks and that of the time loses the step from its TTL. So the time
// must not wait [step-at-once].
void ClusterClock::follow_step(Now now) {
  if (before_step_ && now.mono - before_step_->at > kCountsAfter) before_step_.reset();
  if (const Millis step = confirmed_step(now.mono); step > 0) {
    before_step_ = {now.mono, *ahead_of_mono_};
    *ahead_of_mono_ += step;
    medians_.clear();
  } else if (before_step_ && std::abs(median(now) - before_step_->ahead_of_mono) < kClockStepFrom / 2) {
    ahead_of_mono_ = before_step_->ahead_of_mono;  // the step was taken back
    before_step_.reset();
    medians_.clear();
  }
}

// The time stays where it is while the medians of the last minute lie around it. When all of them lie on one side, it
// goes to the nearest one. So it follows drift as well as jumps that last.
void ClusterClock::follow_medians(Now now) {
  if (!medians_.empty() && now.mono < medians_.back().at + kInterval) return;
  std::erase_if(node_readings_, [&](const auto& entry) { return now.mono - entry.second.at > kHeardFor; });
  medians_.push_back({now.mono, is_disputed(now.mono) ? *ahead_of_mono_ : median(now)});
  const Micros minute_ago = now.mono - kCountsAfter;
  while (medians_.size() > 1 && medians_[1].at <= minute_ago) medians_.pop_front();
  if (medians_.front().at > minute_ago) return;
  const auto [least, most] =
      std::minmax_element(medians_.begin(), medians_.end(),
                          [](const Reading& a, const Reading& b) { return a.ahead_of_mono < b.ahead_of_mono; });
  ahead_of_mono_ = std::clamp(*ahead_of_mono_, least->ahead_of_mono, most->ahead_of_mono);
}

std::optional<Millis> ClusterClock::ahead(uint64_t coordinator, Micros now) const {
  const auto at = readings_.find(coordinator);
  if (!ahead_of_mono_ || at == readings_.end() || now - at->second.at > kHeardFor) return std::nullopt;
  return at->second.ahead_of_mono - *ahead_of_mono_;
}

std::optional<Millis> ClusterClock::own_ahead(Now now) const {
  if (!ahead_of_mono_) return std::nullopt;
  return now.wall - at(now);
}

std::string clock_text(Millis ahead) {
  const Millis tenths = (ahead < 0 ? -ahead : ahead) / 100;
  return concat(tenths / 10, ".", tenths % 10, " s ", ahead < 0 ? "behind" : "ahead of");
}

}  // namespace chainring::coordinator
