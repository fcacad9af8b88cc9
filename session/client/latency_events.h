// When something took longer than latency-monitor-threshold, for LATENCY: of each event the last kSamplesMax seconds in
// which it did. Events beyond kEventsMax are not kept.
//
// Thread-safety: none; owned by the Clients.
#pragma once

#include <algorithm>
#include <deque>
#include <map>

#include "base/text.h"
#include "session/client/backend.h"

namespace chainring::session {

class LatencyEvents {
 public:
  static constexpr size_t kSamplesMax = 160;  // as Redis keeps
  static constexpr size_t kEventsMax = 1000;  // a router has one for each node

  struct Sample {
    int64_t at = 0;  // seconds since 1970
    int64_t ms = 0;  // the most of that second
  };
  struct Event {
    std::deque<Sample> samples;  // the oldest first; never empty
    int64_t most_ms = 0;         // since the last reset
  };
  using Events = std::map<std::string, Event, std::less<>>;

  explicit LatencyEvents(const Environment& env) : env_(env) {}

  [[nodiscard]] bool is_on() const { return env_.settings.number(Setting::latency_monitor_threshold) != 0; }
  // The event `name` + `of` has taken so long.
  [[gnu::noinline]] void note(std::string_view name, std::string_view of, Micros duration) {
    const int64_t threshold = env_.settings.number(Setting::latency_monitor_threshold);
    const int64_t ms = duration / kMicrosPerMilli;
    if (threshold == 0 || ms < threshold) return;
    const std::string event = concat(name, of);
    if (events_.size() >= kEventsMax && !events_.contains(event)) return;
    Event& known = events_[event];
    known.most_ms = std::max(known.most_ms, ms);
    const int64_t second = env_.now.wall / 1000;
    if (!known.samples.empty() && known.samples.back().at == second) {
      known.samples.back().ms = std::max(known.samples.back().ms, ms);
      return;
    }
    known.samples.push_back({second, ms});
    if (known.samples.size() > kSamplesMax) known.samples.pop_front();
  }
  // Returns whether the event was known.
  bool forget(std::string_view event) { return events_.erase(std::string(event)) > 0; }
  void clear() { events_.clear(); }

  [[nodiscard]] const Events& all() const { return events_; }
  [[nodiscard]] const Event* find(std::string_view event) const {
    const auto at = events_.find(event);
    return at == events_.end() ? nullptr : &at->second;
  }

 private:
  const Environment env_;
  Events events_;
};

}  // namespace chainring::session
