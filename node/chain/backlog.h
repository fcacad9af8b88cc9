// The records that members have missed since they dropped out of their chains [missed-records]. A member that returns
// fetches these records instead of whole slots.
//
// Every remaining member has a backlog, because any of them may be the tail by then. A slot's backlog begins with the
// records that were not acknowledged when the chain changed, and has no gap. When the limit is reached, the slot that
// is being written loses its spare records [backlog-slides], or else its whole backlog. So the slots with the most
// writes tend to go first.
//
// Earlier records can be put in front of it, for a copy that lacks acknowledged ones [recent-records,
// copies-outlast-barriers].
//
// The backlog of a node may take 1/32 of maxmemory, or kUsualBytesMax without that limit. Keys may be evicted for it,
// but no write is refused for it. It may also grow to a quarter of the data, within half of the free memory.
//
// **[backlog-slides]** Records are *spare* once they were sent to a learner, or if they were read back from a log
// [recent-records]. The oldest spare records of a slot make room for its new ones. So a backlog that is nearly full
// when the learner returns lasts until it has caught up.
//
// Pure. Thread-safety: none; one owner. The arguments of the constructor outlive it. Units: bytes.
#pragma once

#include <array>
#include <bitset>
#include <map>
#include <set>

#include "node/chain/record_stretch.h"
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
  [[nodiscard]] bool is_needed() const { return is_needed_; }
  void set_bytes_max(size_t bytes);
  [[nodiscard]] size_t bytes_max() const { return bytes_max_; }

  // Whether a member with a log may have crashed since the last call. Its log then lacks some acknowledged records.
  [[nodiscard]] bool take_crash() { return std::exchange(has_seen_crash_, false); }
  // While the owner looks for such records, a copy that the backlog does not continue is not replaced yet.
  void set_filling(bool is_filling) { is_filling_ = is_filling; }
  [[nodiscard]] bool is_filling() const { return is_filling_; }
  // Lets the slot's backlog begin with these records. It does nothing if they do not lead up to it, or do not fit.
  // They are spare.
  void add_earlier(Slot slot, RecordStretch earlier);
  // A learner has got the records up to this one, so they are spare.
  void release(Slot slot, Sequence through);

  [[nodiscard]] bool records(Slot slot) const { return is_needed() && is_recording_[slot]; }
  // Adds the slot's next record. REQUIRES: records(head.slot).
  void add(const protocol::RecordHead& head, BodyParts body);
  void forget(Slot slot);  // its keys are deleted

  [[nodiscard]] protocol::SlotPosition position(Slot slot) const { return slots_[slot].last_position(); }
  // Whether the slot has passed through this position, and all later records are here.
  [[nodiscard]] bool continues(Slot slot, protocol::SlotPosition from) const;
  // Visits those records, each with the epoch in which it was made. REQUIRES: continues().
  void for_each_after(Slot slot, protocol::SlotPosition from, const RecordStretch::Visit& visit) const;

  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  struct Missed {
    RecordStretch records;
    Sequence spare_through = 0;
  };

  [[nodiscard]] bool update_away(const std::vector<protocol::TableRange>& before, const ring::Table& table,
                                 MemberId self);
  void await_restarts(const std::vector<protocol::TableRange>& before, const ring::Table& table, MemberId self);
  void begin(Slot slot);
  void shrink(Slot slot);
  void give_up(Slot slot);

  const std::vector<SlotState>& slots_;
  bool is_needed_ = false;
  bool has_seen_crash_ = false;
  bool is_filling_ = false;
  std::set<MemberId> away_;                            // members that may return with copies that they have kept
  std::map<MemberId, protocol::MemberState> writers_;  // the members with logs in the previous cluster map
  // For each slot whose chain has lost such a member: how long the chain was. Otherwise 0 [own-disk-first].
  std::array<uint8_t, kSlotCount> former_sizes_{};
  std::bitset<kSlotCount> is_awaited_;    // a former member may return to the chain
  std::bitset<kSlotCount> is_wanted_;     // it is awaited, or this member copies it to a learner
  std::bitset<kSlotCount> is_recording_;  // it is wanted, and has not been given up
  std::map<Slot, Missed> missed_;
  size_t bytes_ = 0;
  size_t bytes_max_ = kUsualBytesMax;
};

}  // namespace chainring::node
