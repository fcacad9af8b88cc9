// Holds back the keys that a change of the rules would move [agreed-slot]. Keys that would become locks pass while
// their slot is not closed, or their part of it is open [holders-served]. MovedKeysCheck closes a slot before it
// searches it, and opens the parts in which it finds such a key.
//
// **[holders-served]** The holder of a matching lock can renew and release it during the whole change of the lock
// patterns. Its whole part stays open, because libraries keep helper keys beside a lock. A request for a free matching
// name waits until protocol::kFreeNamesWait is over, and then fails with TRYAGAIN.
//
// Thread-safety: none; one owner.
#pragma once

#include <bitset>
#include <functional>
#include <map>
#include <string>

#include "protocol/placement_rules.h"
#include "protocol/rules_change.h"

namespace chainring::node {

struct MovedKeysGate {
  // A part has the keys that would share a slot with sharding. So the holders of different locks need not all be gone
  // at the same moment. The parts of the home are numbered from kSlotCount on.
  [[nodiscard]] static Slot part_of(const protocol::Placement& placement, Slot slot, std::string_view key) {
    const bool is_home = placement.has_home() && slot == protocol::kHomeSlot;
    return is_home ? static_cast<Slot>(kSlotCount + protocol::slot_of(key)) : slot;
  }
  [[nodiscard]] static Slot slot_of_part(Slot part) { return part >= kSlotCount ? protocol::kHomeSlot : part; }

  std::bitset<kSlotCount> closed;            // by slot
  std::bitset<size_t{2} * kSlotCount> open;  // by part
  // The search of a large slot takes seconds. So a stored key opens its part when it is used, and is noted here by
  // part.
  std::function<bool(Slot, std::string_view)> is_stored;  // REQUIRES: set when a slot is closed
  std::map<Slot, std::string> used;
  // The beginning of a moved key that has passed, by slot. A transaction in that slot may still create the key.
  std::map<Slot, std::string> passed;
  bool is_overdue = false;  // the change has lasted for protocol::kFreeNamesWait

  // Whether a request for the key fails with protocol::kPatternIsBeingAdded. Then stops() is true as well.
  [[nodiscard]] bool refuses(const protocol::Placement& placement, std::string_view key) {
    return is_overdue && placement.would_change_kind(key) && !placement.makes_lock(key) && !admits(placement, key);
  }
  // Whether a request for the key must not run before the change has ended.
  [[nodiscard]] bool stops(const protocol::Placement& placement, std::string_view key) {
    constexpr size_t kKeptBytesMax = 128;
    if (!placement.would_move(key)) return false;
    const Slot slot = placement.slot_of(key);
    if (placement.makes_lock(key) || !placement.would_change_kind(key) || !admits(placement, key)) return true;
    passed[slot] = key.substr(0, kKeptBytesMax);
    return false;
  }

 private:
  [[nodiscard]] bool admits(const protocol::Placement& placement, std::string_view key) {
    const Slot slot = placement.slot_of(key);
    const Slot part = part_of(placement, slot, key);
    if (!closed[slot] || open[part]) return true;
    if (!is_stored(slot, key)) return false;
    used[part] = key;
    open[part] = true;
    return true;
  }
};

}  // namespace chainring::node
