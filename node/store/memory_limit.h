// Compares a member's memory with maxmemory, and decides which requests and copies may go on [memory-backpressure].
//
// Under `noeviction` writes are refused near the limit. Under an evicting policy the member has a level, which
// compression and evictions keep at its target (node/store/eviction.h), and requests wait while it is too high.
// A standby evicts nothing. It compresses as its policy says, and refuses writes when that is not enough
// [standby-state].
//
// **[kept-fits]** The keys that evict-only keeps have the two limits of `noeviction`. First the member accepts no more
// copies. When kept keys take 31/32 of maxmemory, writes that could add to them are refused, and so are the writes of
// scripts. Other writes go on while something can be evicted. Kept keys count with their uncompressed size, so they
// also fit into a member that compresses worse.
//
// The target lies below maxmemory by 1/64 of the memory that the kept keys leave, and by at least 1/512 of maxmemory.
// Uncommitted writes, replies that wait for a commit, and the chunks of a long value in flight are not in the level,
// because they are freed without any eviction.
//
// **[deleted-is-free]** No write is refused because of keys that are still being freed in the background, so a full
// cluster can be refilled right after `FLUSHALL`. Freeing keeps ahead of the new writes. While a member is near its
// limit, the head answers deletions itself, so it has that member's new report before the client can write again.
//
// Pure. Thread-safety: none; one owner. What the constructor takes is not owned and outlives it. Units: bytes.
#pragma once

#include <functional>

#include "base/settings/eviction_scope.h"
#include "base/settings/memory_budget.h"
#include "node/limits/compression_choice.h"
#include "node/limits/copy_room.h"
#include "node/limits/member_levels.h"
#include "node/limits/memory_ceiling.h"
#include "node/store/committer.h"

namespace chainring::node {

class MemoryLimit {
 public:
  MemoryLimit(DatabaseRef database, Chains& chains, Committer& committer)
      : database_(database), chains_(chains), committer_(committer) {}
  // `max` is maxmemory; 0: no limit. See also engine::Database::set_eviction().
  void set(uint64_t max, const engine::EvictionSettings& settings, const EvictionScope& scope = {});
  void configure_database();  // when it has been created
  void set_standby(bool is_standby) { is_standby_ = is_standby; }
  [[nodiscard]] bool is_standby() const { return is_standby_; }
  [[nodiscard]] uint64_t max() const { return max_; }
  [[nodiscard]] uint64_t target() const;  // the level that eviction aims for
  [[nodiscard]] const engine::EvictionSettings& eviction() const { return eviction_; }
  [[nodiscard]] bool evicts() const { return eviction_.policy != engine::EvictionPolicy::noeviction; }
  // Whether the policy evicts, but not all keys [kept-keys].
  [[nodiscard]] bool keeps() const { return !scope_.has_all_keys(); }
  [[nodiscard]] const EvictionScope& scope() const { return scope_; }
  [[nodiscard]] uint64_t kept_bytes() const;  // without compression

  // The database, deduplication tables, records and messages that are kept, and held replies.
  [[nodiscard]] uint64_t used_bytes() const {
    return (database_ ? database_->memory_bytes() : 0) + chains_.remembered_bytes() + chains_.uncommitted_bytes() +
           committer_.outbox().bytes() + chains_.mailboxes().bytes() + listener_bytes_;
  }
  // The same without what is in flight or about to be freed. This counts under an evicting policy.
  [[nodiscard]] uint64_t level() const {
    return (database_ ? database_->settled_bytes() : 0) + chains_.remembered_bytes() + surplus_traces_ +
           listener_bytes_;
  }
  // The memory of channels, patterns and prefixes, which counts like data that cannot be evicted [subscriptions-fit].
  void set_listener_bytes(uint64_t bytes) { listener_bytes_ = bytes; }
  // The traces of moved keys exceed their share of the memory by so much, which counts like data [traces-bounded].
  void set_surplus_traces(uint64_t bytes) { surplus_traces_ = bytes; }
  void set_stream_bytes_max(uint64_t bytes);  // the setting stream-backlog; call it again from time to time
  [[nodiscard]] protocol::StoredBytes stored_bytes() const;
  [[nodiscard]] uint64_t entry_bytes(Slot slot) const;  // of its keys and values. REQUIRES: there is a database.
  // Whether the level is so far above `most` that this slot's outdated copy has to go [whole-copy-fits].
  [[nodiscard]] bool must_drop(Slot slot, uint64_t most) const;
  [[nodiscard]] uint64_t saved_bytes() const;  // by compression
  // What used_bytes() would be without compression. A saved file takes about so much.
  [[nodiscard]] uint64_t plain_bytes() const { return used_bytes() + saved_bytes(); }

  // ---- requests

  // Whether commands that need memory are refused at present, under a policy that evicts nothing.
  [[nodiscard]] bool refuses_growth(Slot slot) const { return !evicts() && is_short(slot); }
  // The same about all slots of this node, for routers.
  [[nodiscard]] protocol::NodeState memory_state() const;
  // Whether this member makes heads refuse writes, under any policy. As of check().
  [[nodiscard]] bool refuses_writes() const {
    return chains_.acknowledgements().near_limit() || need_ == protocol::MemoryNeed::refuse;
  }
  // Whether a command may run that stores up to `bytes` in the slot.
  [[nodiscard]] bool has_room(Slot slot, uint64_t bytes) const {
    return evicts() ? fits(slot, bytes) && !(keeps() && chains_.acknowledgements().reports_pressure(slot))
                    : !is_short(slot);
  }
  // The same, and a refusal is counted. When kept keys are at their limit, a command still runs if
  // `is_for_cache()` says that it writes none of them.
  [[nodiscard]] bool admits(Slot slot, uint64_t bytes, const auto& is_for_cache) {
    if (has_room(slot, bytes) || (keeps() && is_for_cache() && fits(slot, bytes))) return true;
    const bool is_here = is_full() || bytes >= capacity() || (keeps() && refuses_writes());
    ++(is_here ? refused_.memory : refused_.chain_memory);
    return false;
  }
  // Whether the command is certain to add nothing to kept keys.
  [[nodiscard]] bool is_for_cache(const protocol::CommandSpec& command, std::span<const std::string_view> args,
                                  uint8_t db) const;
  // The error for a command without room. Lifetime: until the next set().
  [[nodiscard]] std::string_view error() const { return error_; }
  // How many bytes of transactions a leader may have in flight. Until its outcome, a change needs memory beside the
  // values that it replaces [in-flight-is-no-data].
  [[nodiscard]] uint64_t room_for_transactions() const {
    return max_ == 0 ? UINT64_MAX : std::max<uint64_t>(max_ / kNearLimitParts, 1);
  }
  // Whether requests wait until evictions have made room, here or at a member of a chain headed here [writes-wait].
  [[nodiscard]] bool holds_requests() const {
    return may_evict_ && (member_levels_.any_waits() || need() == protocol::MemoryNeed::wait);
  }
  // Whether the node has stopped reading requests, because too much waits for a commit, for evictions or for the
  // disk.
  [[nodiscard]] bool backpressure() const { return backpressure_; }
  // Call it before each request, because one batch of requests may ask for any number of long replies.
  void update_backpressure() {
    const bool is_usual = !backpressure_ && !may_evict_ && !waits_for_disk_;
    if (!is_usual || chains_.uncommitted_bytes() + committer_.outbox().bytes() >= kInFlightBytesHarmless)
      decide_backpressure();
  }
  void on_backpressure_change(std::function<void()> notify) { notify_ = std::move(notify); }
  void set_budget(const MemoryBudget& budget) { budget_ = budget; }
  [[nodiscard]] const MemoryBudget& budget() const { return budget_; }
  // What each queue of requests or replies in this node may hold [work-needs-room].
  [[nodiscard]] size_t queue_bytes_max() const {
    return std::min(kQueueBytesMax, static_cast<size_t>(budget_.in_flight));
  }
  void set_waits_for_disk(bool waits) { waits_for_disk_ = waits; }  // [log-brakes]
  // Writes that were refused.
  struct Refused {
    uint64_t memory = 0;        // this node has reached its maxmemory, or the value is larger than that
    uint64_t chain_memory = 0;  // the same at another member of the slot's chain
    uint64_t size = 0;          // they were too long, or needed more than maxmemory-transactions
  };
  [[nodiscard]] const Refused& refused() const { return refused_; }
  void count_too_large() { ++refused_.size; }

  // ---- eviction

  // Call it at the start of each turn. Nothing is evicted during CLIENT PAUSE, a save or a load, or without a lease.
  void set_may_evict(bool may_evict);
  [[nodiscard]] bool may_evict() const { return may_evict_ && !is_standby_; }
  // Call it when bookkeeping has raised the level at once. Requests do not wait for the evictions that pay for that.
  void note_jump_of_level() { ceiling_.reset(); }
  // What this member has to state to heads. Its excess is at most what they shall evict in one round.
  [[nodiscard]] protocol::MemoryLevel statement() const;
  [[nodiscard]] MemberLevels& member_levels() { return member_levels_; }
  [[nodiscard]] const MemberLevels& member_levels() const { return member_levels_; }
  // Whether this member is above its target, and may compress values to get below it.
  [[nodiscard]] bool wants_compression() const;
  void set_compression_rests(bool rests) { compression_rests_ = rests; }  // although it is wanted
  // Tells the database which arriving values to compress [loads-compressed]. With `gets_moved_keys`, compressed keys
  // are moving between slots.
  void update_compression(bool gets_moved_keys = false);
  // The node loads files while this object exists. REQUIRES: there is one at a time.
  class Loading {
   public:
    Loading(MemoryLimit& memory, LoadSize size);
    ~Loading();
    Loading(const Loading&) = delete;
    Loading& operator=(const Loading&) = delete;

   private:
    MemoryLimit& memory_;
  };
  [[nodiscard]] bool is_loading() const { return load_.has_value(); }

  // ---- once in a turn

  // Whether eviction and the calls below need every turn. Far from the limit, every heartbeat is enough.
  [[nodiscard]] bool needs_watching(uint64_t used) const {
    return (max_ != 0 && used > max_ / 2) || evicts() || member_levels_.any() ||
           chains_.acknowledgements().near_limit() || (database_ && database_->garbage_bytes() != 0);
  }

  // Under `noeviction`, this member's acknowledgements say when it is near the limit, and the heads of its slots then
  // refuse writes that need memory. Long before that, copies of slots that are not served here yet wait (CopyRoom).
  void check(Micros now);
  [[nodiscard]] protocol::CopyRoom copy_room() const { return room_; }  // as of check()
  // The leader knows that the missing copies fit, so they may use all of maxmemory [full-repairs].
  void set_may_fill(bool may_fill) { may_fill_ = may_fill; }
  // Frees some memory of what was dropped or flushed. The more was stored since the last call, the more it frees.
  // Call it again at next_freeing().
  void free_some(Micros now);
  [[nodiscard]] Micros next_freeing(Micros now) const { return freeing_goes_on_ ? std::max(now, free_at_) : kNever; }

 private:
  static constexpr size_t kQueueBytesMax = size_t{64} << 20;
  static constexpr size_t kInFlightBytesHarmless = size_t{1} << 20;  // no memory budget sets a lower limit

  void decide_backpressure();
  [[nodiscard]] uint64_t needed_bytes() const;  // what counts under `noeviction`
  // The same without what is being freed. Only this makes a member refuse writes [deleted-is-free].
  [[nodiscard]] uint64_t lasting_bytes() const { return database_ ? needed_bytes() - database_->freeable_bytes() : 0; }
  [[nodiscard]] bool is_full() const { return max_ != 0 && used_bytes() > max_ && lasting_bytes() > max_; }
  [[nodiscard]] bool is_short(Slot slot) const { return is_full() || chains_.acknowledgements().pressure_behind(slot); }
  [[nodiscard]] bool fits(Slot slot, uint64_t bytes) const;
  [[nodiscard]] bool can_evict() const {
    return evicts() && !is_standby_ && database_ && database_->has_evictable_keys();
  }
  [[nodiscard]] bool allows_compression() const;
  [[nodiscard]] bool may_compress() const;
  [[nodiscard]] bool repairs_to_the_brim() const;
  [[nodiscard]] uint64_t allowance_for_copies() const;
  [[nodiscard]] uint64_t capacity() const;
  [[nodiscard]] protocol::MemoryNeed need() const;
  [[nodiscard]] bool lacks_former_slots(uint64_t bytes);
  void check_evicting(Micros now);
  void check_stages(uint64_t bytes, uint64_t lasting, Micros now);
  void limit_backlog();
  void limit_kept_copies();

  DatabaseRef database_;
  Chains& chains_;
  Committer& committer_;
  uint64_t max_ = 0;
  engine::EvictionSettings eviction_;
  EvictionScope scope_;  // all keys under `noeviction`
  std::string error_{protocol::errors::kOutOfMemory};
  Refused refused_;
  uint64_t surplus_traces_ = 0;
  uint64_t listener_bytes_ = 0;
  uint64_t level_when_left_ = 0;  // while this member is to return to chains
  TableVersion counted_at_ = 0;
  uint32_t slots_held_ = 0;       // as of counted_at_
  uint32_t slots_when_full_ = 0;  // the most with which this member was nearly full under the present maxmemory
  std::optional<LoadSize> load_;
  CopyRoom copy_room_;
  protocol::CopyRoom room_ = protocol::CopyRoom::any;
  MemberLevels member_levels_;
  MemoryCeiling ceiling_;
  protocol::MemoryNeed need_ = protocol::MemoryNeed::none;  // as of check()
  MemoryBudget budget_;
  bool backpressure_ = false;
  bool waits_for_disk_ = false;
  std::function<void()> notify_;
  bool may_evict_ = false;
  bool may_fill_ = false;
  bool is_standby_ = false;
  bool compression_rests_ = false;
  bool freeing_goes_on_ = false;
  Micros free_at_ = 0;  // at the earliest
  uint64_t needed_after_freeing_ = 0;
};

}  // namespace chainring::node
