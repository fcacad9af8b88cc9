// Judges how long the clients of routers have waited for their replies.
//
// Thread-safety: value types and a pure function.
#pragma once

#include <cstddef>
#include <string>

#include "base/time.h"
#include "tests/sim/clients/calls.h"

namespace chainring::sim {

// While the ring changes, a moving slot waits for its barrier. A failure is noticed when a lease has run out.
constexpr Micros kCalmWaitMost = 80 * kMicrosPerMilli;
constexpr Micros kFailureWaitMost = 600 * kMicrosPerMilli;

struct WaitRules {
  Micros most = 0;              // for a request that meets no FLUSHALL and no move of keys
  Micros from = 0;              // earlier calls do not count
  Micros until = 0;             // the end of the run
  size_t last_client = 0;       // clients with higher numbers are at nodes
  bool splits_flushes = false;  // FLUSHALL is a transaction only during a move
};

struct WaitVerdict {
  Micros longest = 0;
  std::string violation;  // the first one; empty: there is none
};

[[nodiscard]] WaitVerdict judge_waits_at_routers(const Notebook& notebook, const WaitRules& rules);

}  // namespace chainring::sim
