// The slots in which an execution is suspended or a step runs. Until that has ended, nothing else reads or changes the
// slot here [long-command].
//
// Thread-safety: none; one owner.
#pragma once

#include <bitset>
#include <vector>

#include "protocol/wire/messages.h"
#include "protocol/wire/runs.h"

namespace chainring::node {

class BusySlots {
 public:
  [[nodiscard]] bool contains(Slot slot) const { return busy_[slot]; }
  [[nodiscard]] bool any() const { return count_ > 0; }
  // REQUIRES: contains(slot) != busy.
  void set(Slot slot, bool busy) {
    busy_[slot] = busy;
    count_ += busy ? 1 : -1;
  }
  // The slots among `slots` that are not busy.
  [[nodiscard]] std::vector<protocol::SlotRange> idle_slots(std::vector<protocol::SlotRange> slots) const {
    if (!any()) return slots;
    std::vector<protocol::SlotRange> idle;
    for (const auto& [first, last] : slots) {
      for (uint32_t slot = first; slot <= last; ++slot) {
        if (!busy_[slot]) protocol::append_run(idle, {static_cast<Slot>(slot), static_cast<Slot>(slot)});
      }
    }
    return idle;
  }

 private:
  std::bitset<kSlotCount> busy_;
  int count_ = 0;
};

}  // namespace chainring::node
