// How any process gets the status of the cluster from the leading coordinator, for its HTTP port (docs/status.md).
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/world/process.h"

namespace chainring::protocol {

// In an answer, the JSON follows it. Only a leader answers.
struct StatusHead {
  StatusKind kind = StatusKind::full;
  void fields(auto& a) { a(kind); }
  [[nodiscard]] bool is_known() const { return static_cast<size_t>(kind) < kStatusKinds; }
};

// Both ends use an answer again, and a long one for longer. So any number of browsers cost the leader a few answers and
// 2 MB a second of each kind.
struct CachedStatus {
  std::string json;
  Micros fresh_until = 0;

  void set(std::string fresh, Micros now) {
    constexpr Micros kFreshForMin = 200 * kMicrosPerMilli;
    json = std::move(fresh);
    fresh_until = now + kFreshForMin + static_cast<Micros>(json.size() / 2);
  }
};

}  // namespace chainring::protocol
