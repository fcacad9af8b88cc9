#include "engine/eviction/recency.h"

#include <algorithm>
#include <cmath>

#include "base/check.h"

namespace chainring::engine {
namespace {

constexpr uint32_t kTimeMask = 0x7ff;  // of the 11 bits that a stamp has for the time of the last use
constexpr uint32_t kSteps = 15;        // 1 to 15, since a stamp is never 0

// How far one event moves what is learned. So it takes a few hundredths of all keys to turn it round.
double learning_rate(double events, uint64_t keys) { return std::min(events / static_cast<double>(keys + 1), 0.05); }

}  // namespace

// The time between the last two uses of a key, in steps of half an octave below the longest one.
struct Recency::Gaps {
  Gaps() {
    for (uint32_t step = 1; step <= kSteps; ++step) {
      units[step] = kPatienceMax * std::exp2((static_cast<double>(step) - kSteps) / 2);
    }
    uint8_t step = 1;
    for (uint32_t gap = 0; gap <= kPatienceMax; ++gap) {
      while (step < kSteps && gap * gap > units[step] * units[step + 1]) ++step;  // the nearest one
      step_of[gap] = step;
    }
  }
  double units[kSteps + 1] = {};
  uint8_t step_of[kPatienceMax + 1];
};

const Recency::Gaps& Recency::gaps() {
  static const Gaps table;
  return table;
}

uint16_t Recency::make_stamp(uint32_t gap) const {
  return static_cast<uint16_t>((now_ & kTimeMask) << kGapBits | gaps().step_of[std::min(gap, kPatienceMax)]);
}

uint32_t Recency::age(uint16_t stamp) const { return (now_ - (stamp >> kGapBits)) & kTimeMask; }

void Recency::tick(uint64_t keys) {
  uses_ += kUnitsPerRound;
  if (uses_ <= keys) return;
  now_ += static_cast<uint32_t>(uses_ / (keys + 1));
  uses_ %= keys + 1;
}

// Lessons that all say the same are a working set that moves, or its end. They count for more, so that few keys are
// given up in vain.
void Recency::learn(bool patience_pays, uint64_t keys) {
  const int direction = patience_pays ? 1 : -1;
  agreement_ += (direction - agreement_) / 256;
  const double unanimous = std::max(0.0, direction * agreement_ - 0.6) / 0.4;
  const double factor = 1 + learning_rate(80 * (1 + 30 * unanimous), keys);
  patience_ = std::clamp<double>(patience_pays ? patience_ * factor : patience_ / factor, kPatienceMin, kPatienceMax);
}

uint16_t Recency::after_use(uint16_t stamp, uint64_t keys) {
  const uint32_t since = age(stamp);
  if (since == 0) return stamp;
  if (since > lru_keeps_) learn(true, keys);
  return make_stamp(since);
}

uint16_t Recency::after_first_use(std::optional<uint16_t> evicted, uint64_t keys) {
  if (!evicted) return make_stamp(kPatienceMax);
  const uint32_t since = age(*evicted);
  if (since <= lru_keeps_) learn(false, keys);
  return make_stamp(since);
}

int64_t Recency::rank(uint16_t stamp) const {
  return -static_cast<int64_t>(age(stamp) + std::min(gaps().units[stamp & kSteps], patience_));
}

void Recency::observe(uint16_t stored, std::optional<uint16_t> evicted, uint64_t places, uint64_t keys) {
  ASSERT(keys > 0, "eviction chooses among keys");
  double used = age(stored) <= lru_keeps_ ? 1 : 0;
  if (evicted && age(*evicted) <= lru_keeps_) used += static_cast<double>(places) / static_cast<double>(keys);
  const double factor = 1 + learning_rate(160, keys) * (1 - used);
  lru_keeps_ = std::clamp<double>(lru_keeps_ * factor, 1, kPatienceMax);
}

}  // namespace chainring::engine
