// Eviction at the head of a slot: it gives up keys while it, or a member behind it, is short of memory [heads-evict,
// room-for-copies].

#include <algorithm>
#include <array>

#include "node/room_requests.h"
#include "node/serve/store.h"

namespace chainring::node {
namespace {

// Keys are given up when less than one part in kFreeParts of maxmemory is free, at all heads of a member's slots. Only
// above maxmemory does a member make room alone.
constexpr uint64_t kFreeParts = 24;
// The same while there is no room for slots that the ring would give to this member: then a quarter becomes free.
constexpr uint64_t kFreePartsForCopies = 5;
// When less than that is free, new strings are compressed at once.
constexpr uint64_t kFreePartsUncompressed = 8;
// A dictionary takes 0.1 MiB, which a small cache has a better use for.
constexpr uint64_t kCompressedCacheMin = 4 << 20;
// In one turn, beside what writes give up for themselves: some tenths of a millisecond.
constexpr size_t kKeysPerTurnMax = 200;
// For one write; well below a millisecond.
constexpr size_t kKeysPerWriteMax = 100;
// Of what members tell heads of reads.
constexpr size_t kUsesPerReportMax = 1024;
constexpr Micros kReportInterval = 100 * kMicrosPerMilli;

}  // namespace

void Store::set_eviction(const engine::EvictionSettings& settings) {
  eviction_ = settings;
  if (database_) database_->set_eviction(settings);
}

const std::vector<protocol::SlotRange>& Store::headed_slots() {
  if (headed_as_of_ != chains_.table_version()) {
    headed_ = chains_.headed(protocol::kAllSlots);
    headed_as_of_ = chains_.table_version();
  }
  return headed_;
}

uint64_t Store::give_up_keys(const std::vector<protocol::SlotRange>& slots, uint64_t bytes, size_t keys_max,
                             Millis now) {
  ops_.clear();
  const bool needs_deadlines = engine::spares_keys_without_deadline(eviction_.policy);
  if (needs_deadlines && database_->earliest_deadline() == engine::kNoDeadline) return 0;
  const uint64_t given_up =
      database_->evict(without_locks(any_busy() ? idle_slots(slots) : slots), bytes, keys_max, random_, ops_);
  append_removals(now, kEvictedEvent);
  return given_up;
}

uint64_t Store::bytes_short(uint64_t memory_max) const {
  if (memory_max == 0 || !database_ || eviction_.policy == engine::EvictionPolicy::noeviction) return 0;
  const uint64_t bytes = memory_bytes() - database_->garbage_bytes();  // what is on its way does not count
  const uint64_t parts = chains_.learner().has_room() ? kFreeParts : kFreePartsForCopies;
  const uint64_t wanted = memory_max - memory_max / parts;
  return bytes > wanted ? bytes - wanted : 0;
}

uint64_t Store::make_own_room(uint64_t memory_max, Micros now) {
  const uint64_t bytes = bytes_short(memory_max);
  const bool may_evict = eviction_.policy != engine::EvictionPolicy::noeviction;
  const bool compresses = eviction_.compresses && may_evict && memory_max >= kCompressedCacheMin;
  const bool nearly_full = memory_max != 0 && memory_bytes() > memory_max - memory_max / kFreePartsUncompressed;
  own_room_.enable(compresses);
  if (database_) database_->set_compression(compresses && nearly_full, compresses || !nearly_full);
  if (bytes != 0) return own_room_.make_for_turn(*database_, without_locks(all_idle_slots()), bytes, random_, now);
  own_room_.has_enough();
  return 0;
}

protocol::MemoryState Store::memory_state(uint64_t memory_max) const {
  if (eviction_.policy != engine::EvictionPolicy::noeviction) return {};
  return {is_full(memory_max), chains_.acknowledgements().near_limit()};
}

void Store::note_member_read(Slot slot) {
  for (const uint64_t hash : key_hashes_) {
    const uint64_t position = member_uses_seen_++;
    if (position < kUsesPerReportMax) {
      member_uses_.emplace_back(slot, hash);
    } else if (const uint64_t at = random_.below(position + 1); at < kUsesPerReportMax) {
      member_uses_[at] = {slot, hash};
    }
  }
}

void Store::report_uses(Now now) {
  if (member_uses_.empty() || now.mono - uses_reported_at_ < kReportInterval) return;
  uses_reported_at_ = now.mono;
  for (const auto& [slot, hash] : member_uses_) chains_.acknowledgements().add_uses(slot, std::array{hash});
  member_uses_.clear();
  member_uses_seen_ = 0;
}

uint64_t Store::give_up(const std::vector<protocol::SlotRange>& slots, uint64_t bytes, Now now) {
  return database_ && !slots.empty() ? give_up_keys(slots, bytes, kKeysPerTurnMax, now.wall) : 0;
}

void Store::evict(uint64_t memory_max, Now now) {
  report_uses(now);
  const uint64_t bytes = database_ ? memory_bytes() - database_->garbage_bytes() : 0;
  const bool may_evict = eviction_.policy != engine::EvictionPolicy::noeviction;
  if (!may_evict || memory_max == 0 || bytes <= memory_max || now.mono < evicts_again_at_) return;
  const bool in_vain = give_up(headed_slots(), bytes - memory_max, now) == 0;
  if (in_vain) evicts_again_at_ = now.mono + RoomRequests::kPauseAfterNothing;
}

// Gives up at least as much as the write may need. When there is nothing in this member's slots, other heads have to
// give up what there is. Then the write may pass, but not for ever.
bool Store::makes_room(const RequestContext& requested, uint64_t bytes) {
  if (eviction_.policy == engine::EvictionPolicy::noeviction) return false;
  if (is_full(requested.memory_max)) {
    bytes = own_room_.make_for_write(*database_, without_locks(all_idle_slots()), bytes, random_, requested.to.came_at);
    if (bytes == 0) return true;
  }
  if (requested.now < room_again_at_) return database_->garbage_bytes() > 0;
  const uint64_t given_up = give_up_keys(headed_slots(), bytes, kKeysPerWriteMax, requested.now);
  if (given_up != 0 || database_->garbage_bytes() > 0) return true;
  constexpr Millis kPause = 20;  // a search in vain takes some milliseconds
  if (engine::spares_keys_without_deadline(eviction_.policy)) {
    room_again_at_ = requested.now + kPause;
    return false;
  }
  const uint64_t max = requested.memory_max;
  return max == 0 || memory_bytes() < max + max / 8;
}

}  // namespace chainring::node
