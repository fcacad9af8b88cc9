#include "coordinator/report/sharding.h"

#include <algorithm>

#include "base/ids.h"
#include "base/quantity.h"
#include "base/text.h"
#include "base/utf8.h"

namespace chainring::coordinator {
namespace {

// The times for a key are those of `./dev bench applications --move keys`.
struct KeyMovePace {
  Micros least = 0;
  Micros per_key = 0;
  int64_t bytes_per_micro = 0;
};
constexpr KeyMovePace kPaceInMemory{.least = kMicrosPerSecond, .per_key = 14, .bytes_per_micro = 100};
// Each key leaves two traces, and the move waits twice until the logs have settled [moved-keys-durable].
constexpr KeyMovePace kPaceWithLogs{.least = 12 * kMicrosPerSecond, .per_key = 44, .bytes_per_micro = 50};

// The keys move in waves, which fill the memory for fallbacks and then wait for the logs [traces-bounded]. A full node
// has between 1/24 and 1/8 of its maxmemory for that.
Micros wait_for_logs(const SwitchedData& data) {
  constexpr Micros kWave = 5 * kMicrosPerSecond;
  if (data.memory_max == 0) return 0;
  const auto max = static_cast<int64_t>(data.memory_max);
  const int64_t room = max / 12 + std::max<int64_t>(max - data.bytes, 0) / 2 + 1;
  return data.bytes / room * kWave;
}

}  // namespace

bool all_hold_every_key(const StatusSummary& status) {
  return std::ranges::all_of(status.members, [](const StatusSummary::Member& member) {
    return !member.placed || member.state == NodeState::gone || member.slots == kSlotCount;
  });
}

bool can_do_without_sharding(const StatusSummary& status) {
  return status.sharding && !status.keys_moving && all_hold_every_key(status);
}

Micros switch_duration(const SwitchedData& data) {
  const KeyMovePace& pace = data.has_logs ? kPaceWithLogs : kPaceInMemory;
  const Micros working = data.keys * pace.per_key + data.bytes / pace.bytes_per_micro;
  return std::max({pace.least, working, data.has_logs ? wait_for_logs(data) : 0});
}

std::string switch_text(bool to_sharding, int64_t keys, Micros duration) {
  return concat(quantity_text(keys, "key"), to_sharding ? " will be spread" : " will move home", ", which takes about ",
                duration_text(duration), ". The cluster serves meanwhile.\n",
                to_sharding ? costs_of_spreading()
                            : "At home, MULTI, MSET and scripts need no two-phase commit, but one node executes all "
                              "writes.\n");
}

std::string_view costs_of_spreading() {
  return "A MULTI, MSET, DEL or script on several spread keys takes several times as long, and so does a flush.\n"
         "An MGET of spread keys asks several nodes. All of these stay atomic.\n"
         "A pipeline keeps its order for each spread key, but not between them. See docs/operations/growing.md.\n";
}

std::string home_text(const HomeReport& home) {
  // Nodes do not report the size of a slot that has a negligible part of their data.
  const std::string size = home.bytes == 0 && home.spread_bytes > 0 ? "little data" : bytes_text(home.bytes);
  std::string text = concat("home: ", size, " with ", quantity_text(home.nodes.size(), "copy", "copies"),
                            home.nodes.empty() ? "" : " at ", printable(join_with(", ", home.nodes)), "\nspread: ");
  if (home.spread_rules == 0) text += "nothing";
  if (home.spread_rules > 0) {
    append_text(text, bytes_text(home.spread_bytes), " in ",
                quantity_text(home.spread_rules, "kind of keys", "kinds of keys"),
                home.spread_kinds.empty() ? "" : ": ", printable(join_with(", ", home.spread_kinds)));
  }
  return concat(text, home.has_outgrown ? "; the home has outgrown its share, so keys are about to be spread\n" : "\n");
}

}  // namespace chainring::coordinator
