// How long another process has taken to answer of late [sick-host].
//
// Each second counts with its slowest answer, so lost packets and stutter show as well as a steady delay. Seconds
// without an answer do not count, so a single pause is one slow second, however long it lasts.
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <array>
#include <utility>

#include "protocol/wire/health_messages.h"

namespace chainring::node {

class RoundTrips {
 public:
  // A question that is repeated counts from its first time.
  void asked(Micros now) { asked_at_ = std::min(asked_at_, now); }
  void answered(Micros now) {
    if (!is_waiting()) return;
    if (const int64_t second = now / kMicrosPerSecond; std::exchange(second_, second) != second) {
      std::shift_right(slowest_.begin(), slowest_.end(), 1);
      slowest_.front() = 0;
    }
    slowest_.front() = std::max(slowest_.front(), now - std::exchange(asked_at_, kNever));
  }
  [[nodiscard]] bool is_waiting() const { return asked_at_ != kNever; }

  [[nodiscard]] protocol::Lateness lateness() const {
    auto sorted = slowest_;
    std::ranges::sort(sorted);
    return {sorted[(sorted.size() - 1) / 2], sorted.back()};
  }

 private:
  std::array<Micros, protocol::kLatenessSeconds> slowest_{};  // the latest second comes first
  int64_t second_ = 0;
  Micros asked_at_ = kNever;
};

}  // namespace chainring::node
