// The records that members have missed since they dropped out of their chains [missed-records]. A member that returns
// fetches these records instead of whole slots.
//
// Every remaining member has a backlog, because any of them may be the tail by then. A slot's backlog begins with the
// records that were not acknowledged when the chain changed, and has no gap. When the limit is reached, the slot that
// is being written loses its backlog. So the slots with the most writes tend to go first.
//
// Pure. Thread-safety: none; one owner. The slots are not owned and outlive it. Units: bytes.
#pragma once

#include <bitset>
#include <map>
#include <set>
#include <span>

#include "node/chain/slot_state.h"
#include "ring/table.h"

namespace chainring::node {

class Backlog {
 public:
  static constexpr size_t kUsualBytesMax = size_t{128} << 20;

  explicit Backlog(const std::vector<SlotState>& slots) : slots_(slots) {}

  // Decides which slots need a backlog. `before` are the ranges of the previous cluster map. REQUIRES: the slots have
  // not applied `table` yet.
  void follow(const std::vector<protocol::TableRange>& before, const ring::Table& table, MemberId self);
  [[nodiscard]] bool is_needed() const { return !away_.empty(); }
  void set_bytes_max(size_t bytes);

  [[nodiscard]] bool records(Slot slot) const { return is_needed() && is_recording_[slot]; }
  // Adds the slot's next record. REQUIRES: records(head.slot).
  void add(const protocol::RecordHead& head, BodyParts body);
  void forget(Slot slot);  // its keys are deleted

  [[nodiscard]] protocol::SlotPosition position(Slot slot) const { return slots_[slot].last_position(); }
  // Whether the slot has passed through this position, and all later records are here.
  [[nodiscard]] bool continues(Slot slot, protocol::SlotPosition from) const;
  // Those records, each with the epoch in which it was made. Lifetime: until the next change. REQUIRES: continues().
  [[nodiscard]] std::span<const StoredRecord> after(Slot slot, protocol::SlotPosition from) const;

  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  struct Missed {
    protocol::SlotPosition base;  // of the slot before the first record
    std::vector<StoredRecord> records;
    size_t bytes = 0;
  };

  [[nodiscard]] bool update_away(const std::vector<protocol::TableRange>& before, const ring::Table& table,
                                 MemberId self);
  void begin(Slot slot);
  void give_up(Slot slot);

  const std::vector<SlotState>& slots_;
  std::set<MemberId> away_;  // members that may return with copies that they have kept
  std::bitset<kSlotCount> is_wanted_;
  std::bitset<kSlotCount> is_recording_;  // it is wanted, and has not been given up
  std::map<Slot, Missed> missed_;
  size_t bytes_ = 0;
  size_t bytes_max_ = kUsualBytesMax;
};

}  // namespace chainring::node
