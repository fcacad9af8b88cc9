// Holds back the keys that a change of the rules would move [agreed-slot]. Keys that would become locks pass while
// their slot is open [holders-served]. MovedKeysCheck closes a slot before it searches it, and opens it if it finds
// one.
//
// Thread-safety: none; one owner.
#pragma once

#include <bitset>
#include <map>
#include <string>

#include "protocol/placement_rules.h"
#include "protocol/rules_change.h"

namespace chainring::node {

struct MovedKeysGate {
  std::bitset<kSlotCount> closed;
  // The beginning of a moved key that has passed, by slot. A transaction in that slot may still create the key.
  std::map<Slot, std::string> passed;
  bool is_overdue = false;  // the change has lasted for protocol::kFreeNamesWait

  // Whether a request for the key fails with protocol::kPatternIsBeingAdded. Then stops() is true as well.
  [[nodiscard]] bool refuses(const protocol::Placement& placement, std::string_view key) const {
    return is_overdue && placement.would_change_kind(key) && !placement.makes_lock(key) &&
           closed[placement.slot_of(key)];
  }
  // Whether a request for the key must not run before the change has ended.
  [[nodiscard]] bool stops(const protocol::Placement& placement, std::string_view key) {
    constexpr size_t kKeptBytesMax = 128;
    if (!placement.would_move(key)) return false;
    const Slot slot = placement.slot_of(key);
    if (closed[slot] || placement.makes_lock(key) || !placement.would_change_kind(key)) return true;
    passed[slot] = key.substr(0, kKeptBytesMax);
    return false;
  }
};

}  // namespace chainring::node
