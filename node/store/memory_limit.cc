#include "node/store/memory_limit.h"

#include <array>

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
// Freeing a very large value has pauses, which leave processor time to other processes on the host.
constexpr size_t kFreedKeysPerTurnMax = 400;
constexpr Micros kFreeInterval = kMicrosPerMilli / 2;

// The part that is free near the limit is for writes that are on their way. The member is not near any more when twice
// as much is free, so that small changes around the bound are not reported each time.
bool is_near_limit(uint64_t bytes, uint64_t max, bool was_near) {
  const uint64_t left = (was_near ? 2 : 1) * (max / kNearLimitParts);
  return max != 0 && bytes > max - left;
}

}  // namespace

void MemoryLimit::set_eviction(const engine::EvictionSettings& settings) {
  eviction_ = settings;
  if (database_) database_->set_eviction(settings);
}

protocol::MemoryState MemoryLimit::memory_state(uint64_t memory_max) const {
  if (evicts()) return {};
  return {is_full(memory_max), chains_.acknowledgements().near_limit()};
}

void MemoryLimit::check(uint64_t memory_max, Micros now) {
  const uint64_t bytes = used_bytes();
  Acknowledgements& told = chains_.acknowledgements();
  // A cache stays nearly full. It is only short of memory beyond the limit, when room is not made fast enough.
  const uint64_t limit = evicts() ? memory_max + memory_max / kNearLimitParts : memory_max;
  told.set_near_limit(is_near_limit(bytes, limit, told.near_limit()));
  if (evicts()) {
    // Where keys are given up, room for copies is made that way, up to the limit itself [room-for-copies].
    const bool fits = copy_room_.update(bytes, memory_max + memory_max / 7, now) == protocol::CopyRoom::any;
    room_ = fits ? protocol::CopyRoom::any : protocol::CopyRoom::none;
    return chains_.learner().set_room(fits ? Learner::Room::enough : Learner::Room::none);
  }
  const bool rescues = chains_.learner().rescues();
  room_ = copy_room_.update(bytes, memory_max, now, rescues);
  if (room_ != protocol::CopyRoom::none) return chains_.learner().set_room(Learner::Room::enough);
  // What is deleted now is free a little later.
  const uint64_t kept = bytes - (database_ ? database_->garbage_bytes() : 0);
  const bool complete_fit = rescues || chains_.learner().has_room() || !is_near_limit(kept, memory_max, false);
  chains_.learner().set_room(complete_fit ? Learner::Room::for_complete : Learner::Room::none);
}

const MemoryLimit::Slots& MemoryLimit::slots_shared_with(MemberId member) {
  const Membership& membership = chains_.membership();
  const TableVersion applied = membership.table_version();
  if (std::exchange(shared_as_of_, applied) != applied) shared_slots_.clear();
  const auto [at, is_new] = shared_slots_.try_emplace(member);
  if (is_new) at->second = chains_.headed(RoomRequests::slots(membership.ranges(), membership.self(), member));
  return at->second;
}

uint64_t MemoryLimit::evict_keys(const Slots& slots, uint64_t bytes, size_t keys_max, Millis now) {
  ops_.clear();
  const bool needs_deadlines = engine::spares_keys_without_deadline(eviction_.policy);
  if (needs_deadlines && database_->earliest_deadline() == engine::kNoDeadline) return 0;
  const uint64_t evicted = database_->evict(undisturbed(slots), bytes, keys_max, random_, ops_);
  committer_.append_removals(ops_, now, kEvictedEvent);
  return evicted;
}

uint64_t MemoryLimit::evict_for(MemberId member, uint64_t bytes, Millis now) {
  const Slots& slots = slots_shared_with(member);
  return slots.empty() ? 0 : evict_keys(slots, bytes, kKeysPerTurnMax, now);
}

uint64_t MemoryLimit::bytes_short(uint64_t memory_max) const {
  if (memory_max == 0 || !database_ || !evicts()) return 0;
  const uint64_t bytes = used_bytes() - database_->garbage_bytes();  // what is on its way does not count
  const uint64_t parts = chains_.learner().has_room() ? kFreeParts : kFreePartsForCopies;
  const uint64_t wanted = memory_max - memory_max / parts;
  return bytes > wanted ? bytes - wanted : 0;
}

void MemoryLimit::choose_compression(uint64_t memory_max, uint32_t slots_here, uint32_t slots_total) {
  const bool compresses = eviction_.compresses && evicts() && memory_max >= kCompressedCacheMin;
  const uint64_t share = (memory_max - memory_max / kFreePartsUncompressed) / slots_total * slots_here;
  const bool nearly_full = memory_max != 0 && used_bytes() > share;
  own_room_.enable(compresses);
  // It was compressed under another policy, or maxmemory was lowered.
  const bool overflows =
      slots_here < slots_total && memory_max >= kCompressedCacheMin && used_bytes() > share + memory_max / 4;
  if (database_)
    database_->set_compression((compresses && nearly_full) || (eviction_.compresses && overflows),
                               compresses || !nearly_full);
}

uint64_t MemoryLimit::make_own_room(uint64_t memory_max, Micros now) {
  const uint64_t bytes = bytes_short(memory_max);
  choose_compression(memory_max, 1, 1);
  if (bytes != 0) return own_room_.make_for_turn(*database_, undisturbed(), bytes, random_, now);
  own_room_.has_enough();
  return 0;
}

void MemoryLimit::note_member_read(Slot slot, std::span<const uint64_t> key_hashes) {
  for (const uint64_t hash : key_hashes) {
    const uint64_t position = member_uses_seen_++;
    if (position < kUsesPerReportMax) {
      member_uses_.emplace_back(slot, hash);
    } else if (const uint64_t at = random_.below(position + 1); at < kUsesPerReportMax) {
      member_uses_[at] = {slot, hash};
    }
  }
}

void MemoryLimit::report_uses(Now now) {
  if (member_uses_.empty() || now.mono - uses_reported_at_ < kReportInterval) return;
  uses_reported_at_ = now.mono;
  for (const auto& [slot, hash] : member_uses_) chains_.acknowledgements().add_uses(slot, std::array{hash});
  member_uses_.clear();
  member_uses_seen_ = 0;
}

void MemoryLimit::evict(uint64_t memory_max, Now now) {
  if (const MemberId member = requests_.next(now.mono); member != kNoMember) {
    requests_.met(member, evict_for(member, requests_.bytes(member), now.wall), now.mono);
  }
  report_uses(now);
  const uint64_t bytes = database_ ? used_bytes() - database_->garbage_bytes() : 0;
  if (!evicts() || memory_max == 0 || bytes <= memory_max || now.mono < evicts_again_at_) return;
  const bool in_vain = evict_for(chains_.membership().self(), bytes - memory_max, now.wall) == 0;
  if (in_vain) evicts_again_at_ = now.mono + RoomRequests::kPauseAfterNothing;
}

// Gives up at least as much as the write may need. When there is nothing in this member's slots, other heads have to
// give up what there is. Then the write may pass, but not for ever.
bool MemoryLimit::makes_room(const RequestContext& requested, uint64_t bytes) {
  if (!evicts()) return false;
  if (paused_) return true;
  if (is_full(requested.memory_max)) {
    bytes = own_room_.make_for_write(*database_, undisturbed(), bytes, random_, requested.to.came_at);
    if (bytes == 0) return true;
  }
  if (requested.now < room_again_at_) return database_->garbage_bytes() > 0;
  const uint64_t evicted =
      evict_keys(slots_shared_with(chains_.membership().self()), bytes, kKeysPerWriteMax, requested.now);
  if (evicted != 0 || database_->garbage_bytes() > 0) return true;
  constexpr Millis kPause = 20;  // a search in vain takes some milliseconds
  if (engine::spares_keys_without_deadline(eviction_.policy)) {
    room_again_at_ = requested.now + kPause;
    return false;
  }
  const uint64_t max = requested.memory_max;
  return max == 0 || used_bytes() < max + max / 8;
}

void MemoryLimit::free_some(uint64_t memory_max, Micros now) {
  const bool in_haste = is_full(memory_max);
  if (now < free_at_ && !in_haste) return;
  freeing_goes_on_ = database_ && database_->free_some(kFreedKeysPerTurnMax);
  free_at_ = now + (freeing_goes_on_ && !in_haste ? kFreeInterval : 0);
}

}  // namespace chainring::node
