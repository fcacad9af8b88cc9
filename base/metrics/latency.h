// A histogram of durations. Its buckets end at powers of two of microseconds. Adding a duration is one increment, and
// the histogram takes 200 bytes however many durations it has counted.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <numeric>

#include "base/time.h"

namespace chainring {

class LatencyHistogram {
 public:
  static constexpr size_t kBuckets = 25;  // the last one counts all durations from 8.4 s on

  void add(Micros duration, uint64_t times = 1) {
    const auto micros = static_cast<uint64_t>(std::max<Micros>(duration, 0));
    counts_[std::min<size_t>(static_cast<size_t>(std::bit_width(micros)), kBuckets - 1)] += times;
    sum_us_ += micros * times;
  }

  [[nodiscard]] uint64_t count() const { return std::accumulate(counts_.begin(), counts_.end(), uint64_t{0}); }
  // A time that so many percent of the durations were below: the end of a bucket. 0 when nothing was counted.
  [[nodiscard]] uint64_t below_us(uint64_t percent) const {
    const uint64_t wanted = (count() * percent + 99) / 100;
    uint64_t found = 0;
    for (size_t i = 0; i < kBuckets && wanted > 0; ++i) {
      found += counts_[i];
      if (found >= wanted) return uint64_t{1} << i;
    }
    return 0;
  }
  LatencyHistogram& operator+=(const LatencyHistogram& other) {
    for (size_t i = 0; i < kBuckets; ++i) counts_[i] += other.counts_[i];
    sum_us_ += other.sum_us_;
    return *this;
  }
  // What was counted since. REQUIRES: `earlier` is an earlier copy of this one.
  [[nodiscard]] LatencyHistogram since(const LatencyHistogram& earlier) const {
    LatencyHistogram more = *this;
    for (size_t i = 0; i < kBuckets; ++i) more.counts_[i] -= earlier.counts_[i];
    more.sum_us_ -= earlier.sum_us_;
    return more;
  }

  // How many durations were below 2^index microseconds and are in no earlier bucket. REQUIRES: index < kBuckets.
  [[nodiscard]] uint64_t bucket(size_t index) const { return counts_[index]; }
  [[nodiscard]] uint64_t sum_us() const { return sum_us_; }

  // This part of all durations was not longer, in microseconds: as if those of a bucket were spread over it evenly. 0
  // when nothing was counted. REQUIRES: 0 <= part <= 1.
  [[nodiscard]] double quantile(double part) const {
    double left = part * static_cast<double>(count());
    double begin = 0;
    for (size_t i = 0; i < kBuckets; ++i) {
      const double end = static_cast<double>(uint64_t{1} << i);
      const auto count = static_cast<double>(counts_[i]);
      if (count > 0 && left <= count) return begin + (end - begin) * left / count;
      left -= count;
      begin = end;
    }
    return 0;
  }

  void fields(auto& a) {
    for (uint64_t& count : counts_) a(count);
    a(sum_us_);
  }

 private:
  std::array<uint64_t, kBuckets> counts_{};
  uint64_t sum_us_ = 0;
};

}  // namespace chainring
