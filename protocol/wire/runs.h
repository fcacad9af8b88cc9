// Lists of runs. A run is an item with `first` and `last` that stands for neighbouring slots with equal values. Runs
// are in ascending order.
//
// Thread-safety: pure functions over the caller's values.
#pragma once

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "protocol/slot.h"
#include "protocol/wire/chain_messages.h"
#include "protocol/wire/stop_messages.h"

namespace chainring::protocol {

// Appends a run. When it directly follows the last run and `alike(last, next)`, the last run is extended instead.
template <class Run, class Alike>
void append_run(std::vector<Run>& runs, Run next, Alike&& alike) {
  if (!runs.empty() && runs.back().last + 1u == next.first && alike(std::as_const(runs.back()), std::as_const(next))) {
    runs.back().last = next.last;
  } else {
    runs.push_back(std::move(next));
  }
}

inline void append_run(std::vector<SlotRange>& runs, SlotRange next) {
  append_run(runs, next, [](const SlotRange&, const SlotRange&) { return true; });
}
[[nodiscard]] inline bool contains(std::span<const SlotRange> ranges, Slot slot) {
  return std::any_of(ranges.begin(), ranges.end(),
                     [slot](const SlotRange& range) { return slot >= range.first && slot <= range.last; });
}
inline void append_run(std::vector<LearnedRun>& runs, LearnedRun next) {
  append_run(runs, next, [](const LearnedRun& a, const LearnedRun& b) { return a.epoch == b.epoch; });
}
inline void append_run(std::vector<LearnRun>& runs, LearnRun next) {
  append_run(runs, next, [](const LearnRun& a, const LearnRun& b) { return a.epoch == b.epoch && a.since == b.since; });
}

}  // namespace chainring::protocol
