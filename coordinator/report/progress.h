// Formats the progress of resharding as one line.
// Thread-safety: pure functions; a RateMeter has one owner.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "coordinator/report/reports.h"

namespace chainring::coordinator {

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

// The state in one line: "idle", or progress_line() with the change as its label.
[[nodiscard]] std::string reshard_text(const ReshardReport& report);

}  // namespace chainring::coordinator
