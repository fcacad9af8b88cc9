// A set of slots, which is usually almost empty. Thread-safety: a plain value.
#pragma once

#include <array>
#include <bit>
#include <vector>

#include "protocol/wire/messages.h"

namespace chainring::node {

class SlotSet {
 public:
  [[nodiscard]] bool contains(Slot slot) const { return (bits_[slot / 64] >> (slot % 64) & 1) != 0; }
  [[nodiscard]] bool any() const { return count_ > 0; }
  // REQUIRES: contains(slot) != is_contained.
  void set(Slot slot, bool is_contained) {
    const uint64_t bit = uint64_t{1} << (slot % 64);
    bits_[slot / 64] = is_contained ? bits_[slot / 64] | bit : bits_[slot / 64] & ~bit;
    count_ += is_contained ? 1 : -1;
  }
  // Returns those of `slots` that are not in the set.
  [[nodiscard]] std::vector<protocol::SlotRange> others_among(std::vector<protocol::SlotRange> slots) const {
    if (!any()) return slots;
    std::vector<protocol::SlotRange> others;
    for (const auto& [first, last] : slots) {
      uint32_t from = first;
      for (uint32_t found = next(from, last); found <= last; found = next(from, last)) {
        if (found > from) others.push_back({static_cast<Slot>(from), static_cast<Slot>(found - 1)});
        from = found + 1;
      }
      if (from <= last) others.push_back({static_cast<Slot>(from), last});
    }
    return others;
  }

 private:
  // The first slot of the set from `from` on. The result is above `last` if there is none up to there.
  [[nodiscard]] uint32_t next(uint32_t from, uint32_t last) const {
    for (; from <= last; from = (from / 64 + 1) * 64) {
      const uint64_t bits = bits_[from / 64] >> (from % 64);
      if (bits != 0) return from + static_cast<uint32_t>(std::countr_zero(bits));
    }
    return from;
  }

  std::array<uint64_t, kSlotCount / 64> bits_{};
  int count_ = 0;
};

// The slots in which an execution is suspended or a step runs. Until that has ended, nothing else reads or changes the
// slot here [long-command].
using BusySlots = SlotSet;

}  // namespace chainring::node
