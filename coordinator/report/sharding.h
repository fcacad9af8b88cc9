// What the leader and the operator's commands say about the home, and about switching sharding on or off [home-stays].
// Thread-safety: pure functions.
#pragma once

#include <string>

#include "base/time.h"
#include "coordinator/report/reports.h"

namespace chainring::coordinator {

// Whether each node of the ring holds all slots. That is never so with several workers.
[[nodiscard]] bool all_hold_every_key(const StatusSummary& status);
// Whether sharding is on, adds no memory, and can be switched off.
[[nodiscard]] bool can_do_without_sharding(const StatusSummary& status);

struct SwitchedData {
  int64_t keys = 0;
  int64_t bytes = 0;  // of one copy
  bool has_logs = false;
  uint64_t memory_max = 0;  // of a node; 0: it has no limit
};
// About how long a switch takes.
[[nodiscard]] Micros switch_duration(const SwitchedData& data);
// Whole lines that say what a switch does, and what it costs afterwards.
[[nodiscard]] std::string switch_text(bool to_sharding, int64_t keys, Micros duration);
// Whole lines that say what requests on spread keys cost.
[[nodiscard]] std::string_view costs_of_spreading();
// Whole lines that say what is at home, and what is spread.
[[nodiscard]] std::string home_text(const HomeReport& home);

}  // namespace chainring::coordinator
