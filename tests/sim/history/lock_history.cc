#include "tests/sim/history/lock_history.h"

#include <algorithm>
#include <functional>

#include "base/text.h"

namespace chainring::sim {

std::optional<std::string> judge_line(std::vector<LockHistory::Wait> waits, Micros from, Micros arrives_within) {
  std::erase_if(waits, [from](const LockHistory::Wait& wait) { return wait.called < from; });
  std::ranges::sort(waits, {}, &LockHistory::Wait::token);
  Micros latest_call = 0;  // of those that were granted earlier
  for (const LockHistory::Wait& wait : waits) {
    if (wait.called + arrives_within < latest_call) {
      return concat("a client that waited since ", wait.called, " was passed by one that came at ", latest_call);
    }
    latest_call = std::max(latest_call, wait.called);
  }
  return std::nullopt;
}

std::optional<std::string> judge_guarded_writes(const LockHistory& history) {
  const std::vector<int64_t>& tokens = history.guarded;
  if (const auto at = std::ranges::adjacent_find(tokens, std::greater()); at != tokens.end()) {
    return concat("a guarded write with the token ", at[1], " took effect after one with the token ", at[0]);
  }
  for (const auto& [token, length] : history.readings) {
    if (length > tokens.size()) return concat("the guarded list had ", length, " elements, and has lost some");
    if (length == tokens.size() || tokens[length] >= token) continue;
    return concat("a guarded write with the token ", tokens[length], " took effect after the grant of ", token);
  }
  return std::nullopt;
}

}  // namespace chainring::sim
