// What clients that wait for locks have seen beside their grants, and the judgement of it.
//
// Thread-safety: plain values and pure functions. Times are the world's.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time.h"

namespace chainring::sim {

struct LockHistory {
  // A request for one exclusive lock that was asked once, and granted.
  struct Wait {
    Micros called = 0;
    int64_t token = 0;
  };
  // The length of the guarded list, which a holder has read after its grant.
  struct Reading {
    int64_t token = 0;
    size_t length = 0;
  };

  std::vector<Wait> waits;
  std::vector<Reading> readings;
  std::vector<int64_t> guarded;  // the list at the end of the run; each guarded write appends its writer's token
  // Owners that were told that they do not hold their lock, and that have no request in flight.
  std::set<std::string, std::less<>> denied;
};

// Checks that of two waits since `from` the one got the smaller token that was called at least `arrives_within` earlier
// [lock-line]. Returns what is wrong, or nothing.
[[nodiscard]] std::optional<std::string> judge_line(std::vector<LockHistory::Wait> waits, Micros from,
                                                    Micros arrives_within);

// Checks that no guarded write took effect after a later holder had written or read [lock-guard].
[[nodiscard]] std::optional<std::string> judge_guarded_writes(const LockHistory& history);

}  // namespace chainring::sim
