// Formats changes of the ring for an operator: a plan as a table, progress as a bar. Pure.
// Thread-safety: pure functions; a RateMeter has one owner.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "cli/cluster/status_report.h"

namespace chainring::cli {

// "[#####...............] 25 %". REQUIRES: 0 <= part <= whole, or whole <= 0.
[[nodiscard]] std::string progress_bar(int64_t part, int64_t whole);
// "512 B", "41.2 MB"; units are powers of 1000.
[[nodiscard]] std::string bytes_text(int64_t bytes);
// "0.8 s", "12 s", "3 min 20 s", "2 h 5 min".
[[nodiscard]] std::string duration_text(Micros duration);

// Computes the recent speed of a move from successive reports.
class RateMeter {
 public:
  struct Rates {
    double slots_per_second = 0;
    double bytes_per_second = 0;
  };
  void add(const ReshardReport& report, Micros now);
  // The average over the last ten seconds, or over the whole move while there is only one report.
  [[nodiscard]] Rates rates() const;
  // The estimated time for the slots left in the last report; nullopt when nothing moves.
  [[nodiscard]] std::optional<Micros> time_left() const;

 private:
  struct Sample {
    Micros at;
    int64_t left;
    int64_t bytes;
  };
  static constexpr Micros kWindow = 10 * kMicrosPerSecond;
  static constexpr size_t kSamplesMax = 128;

  std::deque<Sample> samples_;
  Rates average_;  // since the move began
  int64_t total_ = 0;
};

// One line without its newline: label, bar, slots, bytes, rate and time left, or the reason why nothing moves.
[[nodiscard]] std::string progress_line(std::string_view label, const ReshardReport& report, const RateMeter& meter);

// The totals of a finished change: "8192 slots changed, 41.2 MB copied in 0.8 s".
[[nodiscard]] std::string totals_text(const ReshardReport::Last& totals);

// The state in one line: "idle", or progress_line() with the change as its label.
[[nodiscard]] std::string reshard_text(const ReshardReport& report);

// Says that slots have fewer copies than are wanted.
[[nodiscard]] std::string few_copies_text(int64_t held, int64_t wanted);
[[nodiscard]] std::string to_text(const PlanReport& plan);

}  // namespace chainring::cli
