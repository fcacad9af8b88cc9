// How long a node takes to answer this router, from when a request is sent to when its reply comes. Reads show the node
// that answers, writes its whole chains.
//
// Thread-safety: none; owned by the node's Lane.
#pragma once

#include <array>
#include <cstddef>

#include "base/metrics/latency.h"
#include "base/time.h"
#include "protocol/wire/load_messages.h"

namespace chainring::session {

class AnswerTimes {
 public:
  // `recent` times are those of the present period and the one before it.
  static constexpr Micros kPeriod = 10 * kMicrosPerSecond;

  void add(bool write, Micros took) {
    all_[index(write)].add(took);
    if (write) return;
    last_read_ = took;
    quickest_read_ = std::min(quickest_read_, took);
  }
  [[nodiscard]] Micros last_read() const { return last_read_; }
  // How much longer the last read took than the quickest one, which shows the distance alone.
  [[nodiscard]] Micros last_wait() const { return last_read_ - quickest_read_; }
  void begin_period() {
    before_last_ = last_;
    last_ = all_;
  }

  [[nodiscard]] const LatencyHistogram& all(bool write) const { return all_[index(write)]; }
  [[nodiscard]] protocol::AnswerTimes recent(bool write) const {
    const LatencyHistogram times = all(write).since(before_last_[index(write)]);
    return {times.count(), times.sum_us(), times.below_us(99)};
  }
  [[nodiscard]] std::vector<uint32_t> recent_buckets() const {
    LatencyHistogram times = all_[0].since(before_last_[0]);
    times += all_[1].since(before_last_[1]);
    std::vector<uint32_t> buckets(LatencyHistogram::kBuckets);
    for (size_t i = 0; i < buckets.size(); ++i) buckets[i] = static_cast<uint32_t>(times.bucket(i));
    while (!buckets.empty() && buckets.back() == 0) buckets.pop_back();
    return buckets;
  }

 private:
  using OfBoth = std::array<LatencyHistogram, 2>;
  [[nodiscard]] static constexpr size_t index(bool write) { return write ? 1 : 0; }

  OfBoth all_;
  OfBoth last_;  // all_, when the present period began
  OfBoth before_last_;
  Micros last_read_ = 0;
  Micros quickest_read_ = kNever;
};

}  // namespace chainring::session
