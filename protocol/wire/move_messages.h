// What nodes and coordinators exchange when a change of the placement rules moves keys (docs/design/moving-keys.md).
// Bytes are those of one copy in memory.
//
// Thread-safety: plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/release.h"

namespace chainring::protocol {

// What the nodes do for the change of the rules that is in progress.
enum class RulesPhase : uint8_t {
  check = 0,    // they hold back the keys that would move, and the change is refused if one exists
  plan = 1,     // they count these keys, and the rules stay as they are
  prepare = 2,  // they count them, and only heads read them; the move follows if it fits
  move = 3,     // the new rules are in force, and keys leave their previous slots
};

// A part of the cluster map.
struct KeyMove {
  // Slots that have restarted empty, and the era that began with that.
  struct Emptied {
    Slot first = 0;
    Slot last = 0;
    uint64_t era = 0;
    void fields(auto& a) { a(first, last, era); }
  };

  RulesPhase phase = RulesPhase::check;  // also when no change is in progress
  // It grows by one when a move begins or ends, and by two with each setback. So it is odd during a move.
  uint64_t era = 0;
  std::vector<std::string> previous_rules = {};  // only during a move
  uint64_t keys = 0;                             // how many the move has to carry, as they were counted before it
  uint64_t setbacks = 0;  // how often slots have restarted during this move, from disk or empty [walks-after-setback]
  std::vector<Emptied> emptied = {};  // during this move; no slot is listed twice
  void fields(auto& a) {
    a(phase, era, previous_rules, keys);
    if (a.version() >= kDeliveryVersion) a(setbacks, emptied);
  }

  // The era in the names of the valid traces of the keys that move to this slot [empty-voids-fallbacks].
  [[nodiscard]] uint64_t trace_era(Slot new_slot) const {
    for (const Emptied& run : emptied) {
      if (run.first <= new_slot && new_slot <= run.last) return run.era;
    }
    return era - 2 * setbacks;
  }
};

// A member's share of a count, or of the progress of a move.
struct MoveReport {
  static constexpr size_t kSlotsMax = 256;
  struct SlotBytes {
    Slot slot = 0;
    uint64_t bytes = 0;
    void fields(auto& a) { a(slot, bytes); }
  };
  struct Gain {
    MemberId member = kNoMember;
    int64_t bytes = 0;
    void fields(auto& a) { a(member, bytes); }
  };

  // Of the keys that would leave the slots which it has counted.
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t largest_key_bytes = 0;
  std::vector<Gain> gains = {};
  std::vector<SlotBytes> largest_slots = {};  // where most bytes of those slots would be afterwards
  // Of the member itself.
  uint64_t free_bytes = UINT64_MAX;
  uint64_t unused_bytes = UINT64_MAX;   // the part of free_bytes for which it evicts nothing
  uint64_t key_bytes_max = UINT64_MAX;  // that its transactions can carry
  uint64_t direct_clients = 0;
  bool is_visited = false;    // an export or a flush is going from slot to slot [move-waits-for-visits]
  uint64_t keys_moved = 0;    // by the transactions that it has led
  std::string obstacle = {};  // the error of its last batch of keys, if that has failed

  void fields(auto& a) {
    a(keys, bytes, largest_key_bytes, gains, largest_slots, free_bytes, unused_bytes, key_bytes_max, direct_clients,
      is_visited, keys_moved, obstacle);
  }
};

// The sum of all counts.
struct MoveEstimate {
  uint64_t keys = 0;
  uint64_t bytes = 0;
  Slot largest_slot = 0;  // afterwards
  uint64_t largest_slot_bytes = 0;
  uint64_t largest_key_bytes = 0;
  uint64_t direct_clients = 0;
  uint64_t evicted_bytes = 0;  // by the member that has to evict most
  std::string misfit = {};     // why the move would be refused; empty if it fits
  void fields(auto& a) {
    a(keys, bytes, largest_slot, largest_slot_bytes, largest_key_bytes, direct_clients, evicted_bytes, misfit);
  }
};

// A head asks whether it may drop these traces (engine/change/move_trace.h). The receiver heads the other slots of
// their keys [moved-keys-durable].
struct TraceQuery {
  std::vector<std::string> names;
  void fields(auto& a) { a(names); }
};

// A query may get several answers, and some of its names may be in none.
struct TraceAnswer {
  std::vector<std::string> needless = {};  // the logs of the other slot have settled
  std::vector<std::string> missing = {};   // fallbacks for which the new slot shows no arrival note
  std::vector<std::string> arrived = {};   // fallbacks whose arrival notes are committed, but have not settled yet
  uint64_t era = 0;                        // in which those notes were seen
  void fields(auto& a) { a(needless, missing, arrived, era); }
};

}  // namespace chainring::protocol
