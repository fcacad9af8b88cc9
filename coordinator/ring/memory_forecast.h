// Predicts each member's memory under another assignment of slots [one-forecast]. The plan of a change, its refusal
// and repairs all use this one function.
//
// **[unequal-slots]** A heartbeat lists up to 64 slots that each have at least 1/256 of the member's data. The forecast
// counts each of these with its own size. It assumes that the other slots of the member are equally large, and that
// compression gains no more than it has so far.
//
// **[kept-forecast]** The keys that `evict-only` does not name must fit as all keys must under `noeviction`. They count
// with their size before compression, because a new copy may compress them less well. The same holds for the keys that
// a new placement rule moves.
//
// Thread-safety: pure functions over the caller's values. Units: bytes.
#pragma once

#include <algorithm>
#include <map>
#include <vector>

#include "coordinator/state/ranges.h"

namespace chainring::coordinator {

struct MemberMemory {
  uint64_t stored = 0;     // the keys of all its slots
  uint64_t evictable = 0;  // the part of `stored` that may be evicted
  uint64_t max = 0;        // its maxmemory; 0: no limit
  uint64_t usable = 0;     // above this part of `max` it evicts, or accepts no more copies
  bool evicts = false;     // by its policy
  uint64_t kept = 0;       // the keys that evict-only does not name, before compression
  uint64_t kept_max = 0;   // with more of them, it accepts no more copies
  std::vector<protocol::SlotBytes> largest = {};
  bool has_kept_copies = false;
  uint64_t keys = 0;
  uint8_t traits = 0;  // of protocol::NodeTrait
};
// A member without an entry counts as having no limit, and says nothing about the size of its slots.
using MemoryByMember = std::map<MemberId, MemberMemory>;

[[nodiscard]] MemberMemory memory_of(const protocol::NodeLoad& load);

struct MemoryForecast {
  struct Member {
    MemberMemory now;
    uint64_t needed = 0;   // for all keys of its future slots
    uint64_t evicted = 0;  // the part of `needed` that is evicted, also for other members of its chains
    uint64_t lacking = 0;  // by how much the rest is too large; 0 for a member that does not grow
    uint64_t kept = 0;     // the kept keys of its future slots, before compression [kept-forecast]

    [[nodiscard]] uint64_t after() const { return needed - evicted; }
    // Whether the keys that cannot be evicted would not even fit into all of maxmemory.
    [[nodiscard]] bool overflows() const { return lacking > 0 && std::max(after(), kept) > now.max; }
    // The greater of `needed` and `kept`, as a fraction of maxmemory. It is 0 without a limit.
    [[nodiscard]] double fill() const {
      return now.max == 0 ? 0 : static_cast<double>(std::max(needed, kept)) / static_cast<double>(now.max);
    }
  };
  std::map<MemberId, Member> members;  // those of the MemoryByMember
  uint64_t data = 0;                   // all keys, each counted once
  uint64_t evicted = 0;                // the part of `data` that is evicted
  uint64_t lacking = 0;                // the sum over all members
  double fill = 0;                     // of the fullest member

  // Whether the member has as much memory as another one, and its future slots fit into it if they may fill it as
  // writes do [full-repairs].
  [[nodiscard]] bool fits_when_filled(MemberId id) const;
};

// The bytes of one copy of each slot, by the same assumptions.
[[nodiscard]] std::vector<double> bytes_by_slot(const Ranges& ranges, const MemoryByMember& memory);

// Takes time in proportion to the number of ranges, runs and large slots.
// REQUIRES: the runs ascend, and do not overlap.
[[nodiscard]] MemoryForecast forecast_memory(const Ranges& ranges, const std::vector<IntendedRun>& target,
                                             const MemoryByMember& memory);

// The same if this fraction of the home is spread over all slots first [growth-spreads].
[[nodiscard]] MemoryForecast forecast_spread_memory(const Ranges& ranges, const std::vector<IntendedRun>& target,
                                                    const MemoryByMember& memory, double fraction);

}  // namespace chainring::coordinator
