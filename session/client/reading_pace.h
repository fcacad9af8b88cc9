// Decides whether a client that is behind with its messages is a prompt reader in a burst [bursts-paced].
//
// Pure. Thread-safety: none; plain state of one client. Units: bytes. Times are monotonic.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.h"
#include "protocol/wire/pacing.h"

namespace chainring::session {

class ReadingPace {
 public:
  // A prompt reader takes so much in each protocol::kPaceInterval. It can save no time for later.
  static constexpr uint64_t kIntervalBytesMin = uint64_t{1} << 20;
  // A reader that stays behind for longer is slower than its publishers.
  static constexpr Micros kBurstMax = 5 * kMicrosPerSecond;

  // The client is behind, and has taken so many bytes since it connected.
  void note_behind(uint64_t taken_bytes, Micros now) {
    if (behind_since_ == kNever) behind_since_ = now;
    const uint64_t earned = (taken_bytes - taken_bytes_) * protocol::kPaceInterval / kIntervalBytesMin;
    const Micros most = std::min(now + protocol::kPaceInterval, behind_since_ + kBurstMax);
    prompt_until_ = prompt_until_ == kNever ? most : std::min(prompt_until_ + static_cast<Micros>(earned), most);
    taken_bytes_ = taken_bytes;
  }
  void note_caught_up() { *this = {}; }
  [[nodiscard]] bool is_prompt(Micros now) const { return now < prompt_until_; }

 private:
  Micros behind_since_ = kNever;
  Micros prompt_until_ = kNever;
  uint64_t taken_bytes_ = 0;
};

}  // namespace chainring::session
