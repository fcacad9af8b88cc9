#include "coordinator/group/cluster_clock.h"

#include <algorithm>
#include <vector>

#include "base/text.h"

namespace chainring::coordinator {
namespace {

constexpr Micros kCountsAfter = 60 * kMicrosPerSecond;
constexpr Micros kHeardFor = 5 * ClusterClock::kInterval;  // a clock counts so long after it was last told

Millis ahead_of(Micros mono, Millis wall) { return wall - mono / kMicrosPerMilli; }

}  // namespace

void ClusterClock::on_reading(uint64_t coordinator, Millis wall, Micros now) {
  std::erase_if(readings_, [&](const auto& entry) { return now - entry.second.at > kHeardFor; });
  readings_[coordinator] = {now, ahead_of(now, wall)};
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

// The time stays where it is while the medians of the last minute lie around it. When all of them lie on one side, it
// goes to the nearest one. So it follows drift as well as jumps that last.
Millis ClusterClock::steer(Now now) {
  if (!ahead_of_mono_ || (!medians_.empty() && now.mono < medians_.back().at + kInterval)) return 0;
  medians_.push_back({now.mono, median(now)});
  const Micros minute_ago = now.mono - kCountsAfter;
  while (medians_.size() > 1 && medians_[1].at <= minute_ago) medians_.pop_front();
  if (medians_.front().at > minute_ago) return 0;
  const auto [least, most] =
      std::minmax_element(medians_.begin(), medians_.end(),
                          [](const Reading& a, const Reading& b) { return a.ahead_of_mono < b.ahead_of_mono; });
  const Millis before = *ahead_of_mono_;
  ahead_of_mono_ = std::clamp(before, least->ahead_of_mono, most->ahead_of_mono);
  return *ahead_of_mono_ - before;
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
