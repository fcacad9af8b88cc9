// The cluster map: the members, and the chain that serves each slot. Nodes and routers build a Table from the
// protocol::TableMessage that the leading coordinator sends. It is validated once, and indexed for fast look-ups.
//
// Thread-safety: none; one owner. A Table owns all its data.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "protocol/lock_keys.h"
#include "protocol/placement_rules.h"
#include "protocol/wire/table_messages.h"

namespace chainring::ring {

[[nodiscard]] bool contains(const std::vector<MemberId>& chain, MemberId member);
// Whether `member` is in the range's chain in force or in its intended chain.
[[nodiscard]] bool names(const protocol::TableRange& range, MemberId member);
// Whether the ranges are equal in all but their slots.
[[nodiscard]] bool same_chains(const protocol::TableRange& a, const protocol::TableRange& b);

class Table {
 public:
  Table() = default;  // version 0: no slot is served

  // Checks everything that a receiver relies on. Ranges ascend and cover all slots, or there are none. Chains name
  // known members, each at most once. next_epoch is 0 or greater than epoch. The placement rules are valid.
  [[nodiscard]] static Result<Table> from_message(const protocol::TableMessage& message);

  [[nodiscard]] const protocol::TableMessage& message() const { return message_; }
  [[nodiscard]] TableVersion version() const { return message_.version; }
  [[nodiscard]] bool has_ranges() const { return !message_.ranges.empty(); }

  // Maps keys to slots by the table's placement rules.
  [[nodiscard]] const protocol::Placement& placement() const { return placement_; }
  [[nodiscard]] uint64_t era() const { return message_.move.era; }  // see protocol::KeyMove
  [[nodiscard]] uint64_t trace_era(std::string_view key) const {
    return message_.move.trace_era(placement().slot_of(key));
  }
  // Encodes all rules by which keys may be stored now. During a move, an empty text and the previous rules follow those
  // in force.
  [[nodiscard]] std::string stored_rules() const;
  [[nodiscard]] bool is_lock(std::string_view key) const {
    return protocol::is_lock_key(key, message_.lock_prefixes, placement_);
  }

  // REQUIRES: has_ranges(), slot < kSlotCount. Lifetime: until the Table is assigned or destroyed.
  [[nodiscard]] const protocol::TableRange& range(Slot slot) const;
  [[nodiscard]] MemberId head(Slot slot) const;  // kNoMember when the chain is empty
  // Whether the append-only logs of all members of the slot's chain are behind [log-brakes]. It is false for a number
  // beyond the slots.
  [[nodiscard]] bool lacks_log(Slot slot) const {
    return any_lacks_log_ && slot < kSlotCount && range_lacks_log_[range_of_slot_[slot]];
  }
  [[nodiscard]] bool any_slot_lacks_log() const { return any_lacks_log_; }
  // nullptr for an id that is not listed.
  [[nodiscard]] const protocol::TableMember* member(MemberId id) const;
  // The slots that `id` heads, as ranges.
  [[nodiscard]] std::vector<protocol::SlotRange> headed_by(MemberId id) const;
  // How many members beside the head have every write to these slots, by the shortest of their chains. A number beyond
  // the slots stands for the lock keyspace, whose writes reach a majority of the coordinators.
  [[nodiscard]] size_t replicas_of(std::span<const uint16_t> places) const;
  // The same for all slots, or for those that `head` heads; 0 when there are none.
  [[nodiscard]] size_t replicas_of_all(MemberId head = kNoMember) const;
  // The fewest complete logs that one of these places has, or one of all slots if none is given [logs-are-complete].
  // Returns nullopt if no log is complete, unless they `should_be`, and one is behind.
  [[nodiscard]] std::optional<size_t> complete_logs_of(std::span<const uint16_t> places, bool should_be) const;

 private:
  protocol::TableMessage message_;
  protocol::Placement placement_;
  std::vector<uint32_t> range_of_slot_;
  std::unordered_map<MemberId, size_t> member_index_;
  std::vector<bool> range_lacks_log_;
  bool any_lacks_log_ = false;
};

// The number of slots whose chains contain the member.
[[nodiscard]] uint32_t count_slots_of(MemberId member, std::span<const protocol::TableRange> ranges);

}  // namespace chainring::ring
