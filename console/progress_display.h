// Shows progress as a line on standard error. On a terminal the line is redrawn in place; elsewhere a new line is
// written every two seconds. Thread-safety: none; one owner.
#pragma once

#include <string_view>

#include "base/time.h"

namespace chainring::console {

class ProgressDisplay {
 public:
  // With `delayed`, nothing is due in the first two seconds, so a short job prints only its result.
  enum class Start { at_once, delayed };
  explicit ProgressDisplay(Start start = Start::at_once);
  ~ProgressDisplay() { end(); }
  ProgressDisplay(const ProgressDisplay&) = delete;
  ProgressDisplay& operator=(const ProgressDisplay&) = delete;

  void show(std::string_view line, Micros now);
  // Whether it is time for the next line. A caller in a tight loop asks this before it formats one.
  [[nodiscard]] bool due(Micros now) const { return now >= write_at_; }
  void end();  // ends the line, so that further output begins on a new one

 private:
  static constexpr Micros kWriteEvery = 2 * kMicrosPerSecond;  // when the output is not a terminal
  static constexpr Micros kRedrawEvery = 100 * kMicrosPerMilli;

  const bool in_place_;
  bool open_ = false;  // the current line has no newline yet
  Micros write_at_;
};

}  // namespace chainring::console
