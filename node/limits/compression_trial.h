// Decides whether a member above its target compresses values, or has keys evicted [compress-first].
//
// The member compresses a sample of its keys. If that saves at least 1/32 of their bytes, it goes on with the next
// sample. Otherwise it has keys evicted for a while, and then tries again.
//
// Pure. Thread-safety: none; one owner.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "engine/database.h"

namespace chainring::node {

class CompressionTrial {
 public:
  [[nodiscard]] bool is_due(Micros now) const { return now >= rests_until_; }

  // Takes the result of one step of a sample.
  void note(const engine::Database::Compressed& step, Micros now) {
    sample_.keys += step.keys;
    sample_.bytes += step.bytes;
    sample_.saved_bytes += step.saved_bytes;
    if (step.keys != 0 && sample_.keys < kSampleKeys && sample_.bytes < kSampleBytes) return;
    pays_ = sample_.saved_bytes > sample_.bytes / kWorthwhilePart;
    if (!pays_) rests_until_ = now + kRest;
    sample_ = {};
  }
  // Whether evictions wait for compression. They do during the first sample, from which the dictionary learns.
  [[nodiscard]] bool pays() const { return pays_ || sample_.saved_bytes > sample_.bytes / kWorthwhilePart; }

 private:
  static constexpr uint64_t kSampleKeys = 1024;
  static constexpr uint64_t kSampleBytes = 512 << 10;
  static constexpr uint64_t kWorthwhilePart = 32;
  static constexpr Micros kRest = 20 * kMicrosPerMilli;

  engine::Database::Compressed sample_;
  bool pays_ = true;
  Micros rests_until_ = 0;
};

}  // namespace chainring::node
