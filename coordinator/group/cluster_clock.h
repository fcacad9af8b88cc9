// The time of keys [head-expires]: the median of the coordinators' wall clocks, carried on by a monotonic clock. So one
// clock that jumps changes nothing. A step ahead of most clocks counts at once [step-at-once]. Any other change of the
// median counts when it has lasted for a minute.
//
// The leader steers the time. The others ask for it once a second and carry it on, and so the next leader continues
// it.
//
// A leader that sees a clock step asks all coordinators for their clocks again. It follows if most of the new readings,
// and at least two, are ahead. If the clocks return within a minute, the time returns with them at once. A single
// coordinator compares its clock with those of the nodes. It follows its own step when a node shows it too, but never
// while another node still shows the old time. Without either, it follows after a minute. Of an even number of clocks,
// the middle value counts that is nearer to the present time of keys.
//
// Pure: time is an argument. Thread-safety: none; one owner.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/time.h"

namespace chainring::coordinator {

class ClusterClock {
 public:
  // Coordinators tell each other their clocks so often.
  static constexpr Micros kInterval = kMicrosPerSecond;
  // A wall clock that is further away from the time of keys is wrong, and operators are told.
  static constexpr Millis kOddFrom = 2 * kMillisPerSecond;

  // Another coordinator's wall clock; `coordinator` is its disk id. It was asked `round_trip` before `now`.
  void on_reading(uint64_t coordinator, Millis wall, Micros now, Micros round_trip = 0);
  // A node's wall clock, which counts only while the group has one coordinator. A `wall` of 0 is ignored.
  void on_node_reading(uint64_t member, Millis wall, Micros now);
  void set_alone(bool is_alone) { is_alone_ = is_alone; }  // whether the group has no other coordinator
  // Returns true once after a clock has stepped ahead. The leader then asks the other coordinators for their clocks.
  [[nodiscard]] bool take_wish_for_readings() { return std::exchange(wants_readings_, false); }

  [[nodiscard]] bool known() const { return ahead_of_mono_.has_value(); }
  // Continues the time that another process has carried so far.
  void follow(Millis time, Micros now) { ahead_of_mono_ = time - now / kMicrosPerMilli; }
  // Takes the time from a message of any process, unless it is known. That message may be late, so those of the next
  // few seconds can still move the time forward, each by less than kSetBackFrom. A `time` of 0 is ignored.
  void learn(Millis time, Now now);
  // Begins with the clocks themselves, unless the time is known.
  void begin(Now now);
  // The time of keys; this process's wall clock while it is not known.
  [[nodiscard]] Millis at(Now now) const {
    return ahead_of_mono_ ? *ahead_of_mono_ + now.mono / kMicrosPerMilli : now.wall;
  }

  void begin_leading();
  // The leader calls it each turn. Returns by how much the time was set forward (back: negative) in this turn.
  Millis steer(Now now);

  // By how much a wall clock is ahead of the time of keys; nullopt: unknown, or not heard lately.
  [[nodiscard]] std::optional<Millis> ahead(uint64_t coordinator, Micros now) const;
  [[nodiscard]] std::optional<Millis> own_ahead(Now now) const;

 private:
  // Clocks are kept as what they are ahead of this process's monotonic clock.
  struct Reading {
    Micros at = 0;
    Millis ahead_of_mono = 0;
    Micros asked_at = 0;
  };
  [[nodiscard]] Millis median(Now now) const;
  void note_change(Millis from, Millis to, Micros now);
  [[nodiscard]] bool some_node_shows(Millis clock, Micros now) const;
  [[nodiscard]] bool is_disputed(Micros now) const;
  [[nodiscard]] Millis confirmed_step(Micros now) const;
  void follow_step(Now now);
  void follow_medians(Now now);

  std::map<uint64_t, Reading> readings_;  // of the other coordinators, by disk id
  std::optional<Millis> ahead_of_mono_;
  Micros learns_until_ = 0;
  std::deque<Reading> medians_;  // of the last minute, one for each second

  std::map<uint64_t, Reading> node_readings_;  // of the last few seconds, by member id
  std::optional<Millis> own_;                  // this leader's wall clock at the last steer()
  std::optional<Reading> before_step_;         // the time before its last step, for a minute
  Micros step_seen_at_ = 0;                    // when some clock was last found to have stepped ahead
  bool wants_readings_ = false;
  bool is_alone_ = false;
};

// "3600.0 s ahead of", "0.5 s behind"
[[nodiscard]] std::string clock_text(Millis ahead);

}  // namespace chainring::coordinator
