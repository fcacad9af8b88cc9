// The limits on what clients make a process remember between their requests [state-has-room]. All of them follow from
// the budget of clients. docs/design/flow-control.md lists each kind of state.
//
// Thread-safety: pure functions. Units: bytes.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/settings/memory_budget.h"

namespace chainring {

inline constexpr size_t kStateParts = 3;

// The size of a table that may forget entries, such as that of the tracked keys.
[[nodiscard]] inline size_t forgetful_table_bytes(const MemoryBudget& budget) {
  return static_cast<size_t>(budget.clients) / kStateParts;
}

// Whether a client that has `own` bytes of the `used` ones may add `more` to a table that cannot forget, such as that
// of the blocked commands. It may have a third of what the others leave free. So large users never fill the table, and
// smaller ones still find room. This is the "dynamic threshold" that network switches use for their shared buffers.
[[nodiscard]] inline bool has_room_for_state(const MemoryBudget& budget, size_t used, size_t own, size_t more) {
  return !budget.is_strict || used - own + kStateParts * (own + more) <= static_cast<size_t>(budget.clients);
}

// The memory for the connections themselves. The base memory of a process covers the lower bound.
[[nodiscard]] inline size_t connections_bytes(const MemoryBudget& budget) {
  constexpr size_t kBytesMin = size_t{12} << 20;
  const size_t bytes = 2 * static_cast<size_t>(budget.clients);
  return !budget.is_strict ? SIZE_MAX : bytes < kBytesMin ? kBytesMin : bytes;
}

}  // namespace chainring
