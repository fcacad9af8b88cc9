// The names under which operators see the states of an append-only log, in the status, in INFO and in metrics.
#pragma once

#include <array>
#include <string_view>

#include "protocol/wire/log_messages.h"

namespace chainring::protocol {

// Indexed by LogState.
inline constexpr std::array<std::string_view, 4> kLogStateNames = {"off", "starting", "counts", "behind"};

[[nodiscard]] constexpr std::string_view log_state_name(LogState state) {
  const auto index = static_cast<size_t>(log_counts(state) ? LogState::counts : state);
  return index < kLogStateNames.size() ? kLogStateNames[index] : "unknown";
}

}  // namespace chainring::protocol
