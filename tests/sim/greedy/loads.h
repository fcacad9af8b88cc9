// What greedy clients and their modest neighbours send. Each single request and reply fits into every budget.
//
// Thread-safety: pure functions.
#pragma once

#include <string_view>
#include <vector>

#include "tests/sim/greedy/crowd.h"

namespace chainring::sim::loads {

inline constexpr std::string_view kFeed = "feed";  // a large list, and the hash tag of the keys of direct clients

struct Ports {
  uint16_t router = 0;
  uint16_t head = 0;  // of the slot of kFeed
};

// Stores the keys that the others read and overwrite.
[[nodiscard]] Crowd::Plan loader(uint16_t router);
// One plan for each kind of greed. Each ends by itself, and any two may run together.
[[nodiscard]] std::vector<Crowd::Plan> greedy(const Ports& ports);
// These never end.
[[nodiscard]] Crowd::Plan neighbour(uint16_t router);
[[nodiscard]] Crowd::Plan lock_renewer(uint16_t router);
[[nodiscard]] Crowd::Plan bursts(uint16_t router);  // of large reads and writes; it needs no loader

}  // namespace chainring::sim::loads
