// The timers of a process, and the list of its parts that have work (docs/design/event-loop.md). A turn visits only the
// parts that are awake, and only those are asked for their deadlines.
//
// Waking a part does not cause a turn. The part works later in this turn, or else in the next one. A part that needs a
// turn says so by its deadline.
//
// Thread-safety: none; one owner. Units: times are monotonic. Limits: kPartsMax parts.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string_view>

#include "base/time.h"

namespace chainring {

class Agenda {
 public:
  static constexpr unsigned kPartsMax = 16;

  // Who is woken when the deadline of a part has come.
  enum class Wakes : uint8_t { itself, all };
  struct Part {
    std::string_view name;
    Wakes wakes = Wakes::all;
    std::function<void()> work;        // it may be called without need
    std::function<Micros()> deadline;  // kNever for none; a time in the past means at once
  };

  // Parts work in the order of their numbers, and begin awake. REQUIRES: the numbers ascend by one from 0.
  void add(unsigned number, Part part);

  void wake(unsigned part) { awake_ |= 1U << part; }
  void wake_all() { awake_ = all_; }
  // Moves the deadline of the part forward to `at`, unless it is earlier already.
  void wake_by(unsigned part, Micros at) {
    if (at < deadlines_[part] || at <= now_) move_deadline(part, at);
  }
  // The part has no deadline any more, so no turn shall come for it.
  void cancel(unsigned part) {
    if (has_deadline(part)) visited_ |= 1U << part;
  }
  [[nodiscard]] bool has_deadline(unsigned part) const { return deadlines_[part] != kNever; }

  // The three steps of a turn. The first wakes the parts whose deadlines have come.
  void begin_turn(Micros now) {
    now_ = now;
    if (now >= next_) wake_due();
  }
  // Returns whether any part has worked.
  bool work() {
    if (awake_ != 0) visit_awake();
    return visited_ != 0;
  }
  void end_turn() {
    if ((awake_ | visited_) != 0) ask_deadlines();
  }
  // Call it after a change between two turns.
  void review() {
    wake_all();
    ask_deadlines();
  }
  [[nodiscard]] Micros next_wake() const { return next_; }

  // For checkers, between turns: the name of a part that would be woken too late [always-woken]; empty for none.
  [[nodiscard]] std::string_view overslept() const;

 private:
  void move_deadline(unsigned part, Micros at);
  void wake_due();
  void visit_awake();
  void ask_deadlines();

  // These four have a bit for each part.
  uint32_t awake_ = 0;
  uint32_t visited_ = 0;  // in this turn
  uint32_t all_ = 0;
  uint32_t waking_all_ = 0;
  unsigned count_ = 0;
  Micros now_ = 0;
  Micros next_ = 0;  // the earliest deadline
  std::array<Micros, kPartsMax> deadlines_{};
  std::array<Part, kPartsMax> parts_;
};

}  // namespace chainring
