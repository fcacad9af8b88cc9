// Keeps a member within maxmemory. Under a policy of eviction the head of a slot evicts keys while it, or a member
// behind it, is short of memory [heads-evict, room-for-copies]. Otherwise writes are refused [memory-backpressure].
//
// Pure. Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include <map>

#include "node/execution/busy_slots.h"
#include "node/keys/transaction_locks.h"
#include "node/limits/copy_room.h"
#include "node/limits/own_room.h"
#include "node/limits/room_requests.h"
#include "node/store/committer.h"

namespace chainring::node {

class MemoryLimit {
 public:
  MemoryLimit(DatabaseRef database, Chains& chains, const TransactionLocks& locks, const BusySlots& busy,
              Committer& committer, Random& random)
      : database_(database), chains_(chains), locks_(locks), busy_(busy), committer_(committer), random_(random) {}
  // See engine::Database::set_eviction().
  void set_eviction(const engine::EvictionSettings& settings);
  [[nodiscard]] const engine::EvictionSettings& eviction() const { return eviction_; }
  [[nodiscard]] bool evicts() const { return eviction_.policy != engine::EvictionPolicy::noeviction; }

  // What counts against maxmemory: the database, deduplication tables, records that are kept, and held replies.
  [[nodiscard]] uint64_t used_bytes() const {
    return (database_ ? database_->memory_bytes() : 0) + chains_.remembered_bytes() + chains_.uncommitted_bytes() +
           committer_.outbox().bytes();
  }
  // Whether more than `memory_max` (0: no limit) is in use.
  [[nodiscard]] bool is_full(uint64_t memory_max) const { return memory_max != 0 && used_bytes() > memory_max; }
  // Whether commands that need memory are refused at present, under a policy that evicts nothing.
  [[nodiscard]] bool refuses_growth(Slot slot, uint64_t memory_max) const {
    return !evicts() && is_short(slot, memory_max);
  }
  // The same about all slots of this node, for routers.
  [[nodiscard]] protocol::MemoryState memory_state(uint64_t memory_max) const;
  // Whether a command that needs memory may run. Under a policy of eviction, room is made for `bytes` first.
  [[nodiscard]] bool has_room(const RequestContext& requested, uint64_t bytes) {
    return !is_short(requested.slot, requested.memory_max) || makes_room(requested, bytes);
  }
  // The same, and a refusal is counted.
  [[nodiscard]] bool admits(const RequestContext& requested, uint64_t bytes) {
    if (has_room(requested, bytes)) return true;
    ++(is_full(requested.memory_max) ? refused_.memory : refused_.chain_memory);
    return false;
  }
  // During CLIENT PAUSE has_room() evicts nothing: room is made afterwards [still-export].
  void set_paused(bool paused) { paused_ = paused; }
  // Writes that were refused.
  struct Refused {
    uint64_t memory = 0;        // this node has reached its maxmemory
    uint64_t chain_memory = 0;  // another member of the slot's chain is near its own
    uint64_t size = 0;          // they were too long, or needed more than maxmemory-transactions
  };
  [[nodiscard]] const Refused& refused() const { return refused_; }
  void count_too_large() { ++refused_.size; }

  // Compares used_bytes() with `memory_max` (0: no limit). Near the limit, this member's acknowledgements say so, and
  // the heads of the slots that it follows refuse writes that need memory [memory-backpressure]. Long before that,
  // copies of slots that are not served here yet have to wait (CopyRoom).
  void check(uint64_t memory_max, Micros now);
  [[nodiscard]] protocol::CopyRoom copy_room() const { return room_; }  // as of check()
  // A nearly full cache compresses new strings. While it is loaded, the slots that are here have only their share of
  // the memory. REQUIRES: slots_total > 0.
  void choose_compression(uint64_t memory_max, uint32_t slots_here, uint32_t slots_total);
  // Makes room by itself, for one turn. Returns how many bytes the heads of its slots have to give up for it.
  [[nodiscard]] uint64_t make_own_room(uint64_t memory_max, Micros now);
  [[nodiscard]] RoomRequests& requests() { return requests_; }
  // Meets one of requests(), makes room alone when memory_max is exceeded, and tells heads of reads here. Call it once
  // in a turn, with a valid lease, and again at next_eviction().
  void evict(uint64_t memory_max, Now now);
  [[nodiscard]] Micros next_eviction(Micros now) const { return own_room_.goes_on() ? now : requests_.next_at(); }
  // A member that is no head has answered a read of these keys [read-hints].
  void note_member_read(Slot slot, std::span<const uint64_t> key_hashes);
  // Frees some memory of what was dropped or flushed. Call it once in a turn, and again at next_freeing().
  void free_some(uint64_t memory_max, Micros now);
  [[nodiscard]] Micros next_freeing(Micros now) const { return freeing_goes_on_ ? std::max(now, free_at_) : kNever; }

 private:
  using Slots = std::vector<protocol::SlotRange>;

  [[nodiscard]] bool is_short(Slot slot, uint64_t memory_max) const {
    return is_full(memory_max) || chains_.acknowledgements().pressure_behind(slot);
  }
  [[nodiscard]] Slots undisturbed(Slots slots = {{0, kSlotCount - 1}}) const {  // neither busy nor locked
    return locks_.without_locks(busy_.idle_slots(std::move(slots)));
  }
  [[nodiscard]] const Slots& slots_shared_with(MemberId member);  // that are headed here, and the member has
  [[nodiscard]] bool makes_room(const RequestContext& requested, uint64_t bytes);
  [[nodiscard]] uint64_t bytes_short(uint64_t memory_max) const;  // of what is to be free
  // These return how many bytes the keys had.
  uint64_t evict_keys(const Slots& slots, uint64_t bytes, size_t keys_max, Millis now);
  uint64_t evict_for(MemberId member, uint64_t bytes, Millis now);  // for one turn
  void report_uses(Now now);

  DatabaseRef database_;
  Chains& chains_;
  const TransactionLocks& locks_;
  const BusySlots& busy_;
  Committer& committer_;
  Random& random_;
  engine::EvictionSettings eviction_;
  Refused refused_;
  CopyRoom copy_room_;
  protocol::CopyRoom room_ = protocol::CopyRoom::any;
  OwnRoom own_room_;
  RoomRequests requests_;
  Micros evicts_again_at_ = 0;
  Millis room_again_at_ = 0;  // after writes found nothing to give up
  // Keys that this member has answered reads for although it is not their head: a fair sample since the last report.
  std::vector<std::pair<Slot, uint64_t>> member_uses_;
  uint64_t member_uses_seen_ = 0;
  Micros uses_reported_at_ = 0;
  std::map<MemberId, Slots> shared_slots_;
  TableVersion shared_as_of_ = 0;
  bool paused_ = false;
  bool freeing_goes_on_ = false;
  Micros free_at_ = 0;  // at the earliest
  engine::Ops ops_;     // scratch memory
};

}  // namespace chainring::node
