// The log of a process, for its operator, and its limits.
//
// The same place in the code cannot fill the log: what it says within kLogInterval is written up to a number of lines,
// and the rest is counted in one more line. It does not matter what varies in the text. Code that handles each request
// must not log anyway.
//
// Thread-safety: none, unless a subclass says otherwise; one event loop.
#pragma once

#include <cstdint>
#include <map>
#include <source_location>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"

namespace chainring {

enum class LogLevel { debug, info, warning, error };

inline constexpr Micros kLogInterval = 10 * kMicrosPerSecond;
inline constexpr uint64_t kLogLinesMax = 100;  // of one place in the code within kLogInterval

class Log {
 public:
  using From = std::source_location;

  virtual ~Log() = default;

  void debug(std::string_view text) { write(LogLevel::debug, text); }
  void info(std::string_view text, From from = From::current()) { limit(LogLevel::info, text, from, kLogLinesMax); }
  void warning(std::string_view text, From from = From::current()) {
    limit(LogLevel::warning, text, from, kLogLinesMax);
  }
  void error(std::string_view text, From from = From::current()) { limit(LogLevel::error, text, from, kLogLinesMax); }
  // A warning that anybody can cause who reaches a port of this process: one line, then only a count.
  void stranger_warning(std::string_view text, From from = From::current()) { limit(LogLevel::warning, text, from, 1); }

  // Tells the time, and writes the counts that are due. Without it nothing is limited: short programs and most tests.
  void begin_turn(Micros now);
  // When begin_turn() has something to write, or kNever.
  [[nodiscard]] Micros next_tick() const { return next_tick_; }
  // Writes all counts now, before the process ends.
  void write_counts();

 protected:
  virtual void write(LogLevel level, std::string_view text) = 0;

 private:
  using Place = std::pair<std::string_view, uint32_t>;  // file and line
  struct Written {
    Micros until = 0;  // the end of the interval
    uint64_t lines = 0;
    uint64_t left_out = 0;
    LogLevel level = LogLevel::info;
    std::string last;  // the text that was left out last
  };
  [[gnu::cold]] void limit(LogLevel level, std::string_view text, const From& from, uint64_t lines_max);
  void write_count(const Written& written);

  std::map<Place, Written> written_;  // as many as there are places in the code that log
  Micros now_ = kNever;
  Micros next_tick_ = kNever;
};

}  // namespace chainring
