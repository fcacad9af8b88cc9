#include "node/store/memory_limit.h"

#include <algorithm>

#include "base/long_memory.h"
#include "base/text.h"
#include "engine/allocated_bytes.h"
#include "engine/keyspace/key_store.h"
#include "ring/table.h"

namespace chainring::node {
namespace {

using protocol::MemoryNeed;

// Backpressure [memory-backpressure]: when uncommitted records or held replies exceed their limits, no requests are
// read until half of the limit is free.
constexpr size_t kUncommittedBytesMax = size_t{256} << 20;
// The target is one part in so many below maxmemory. That part takes the writes that arrive during a round.
constexpr uint64_t kSlackParts = 64;
// Beside kept keys, at least one part in so many of that slack remains.
constexpr uint64_t kLeastSlackParts = 8;
// A round evicts at most one part in so many, so that the next one can compare the heads again.
constexpr uint64_t kRoundParts = 32;
// A round evicts a little more than the excess, so that a trickle of small writes does not need a round each.
constexpr uint64_t kAheadParts = 1024, kAheadBytesMax = 256 << 10;
// Keys are evicted for a backlog of at most one part in so many.
constexpr uint64_t kBacklogParts = 32;
// In free memory, it may grow to one part in so many of the data. Beyond that, copying the slots is hardly slower.
constexpr uint64_t kRoomyBacklogParts = 4;
// The stream's backlog takes at most one part in so many.
constexpr uint64_t kStreamParts = 4;
constexpr size_t kKeptSlotsDroppedPerTurnMax = 1024;
// A dictionary takes 0.1 MiB, which a small cache has a better use for.
constexpr uint64_t kCompressedCacheMin = 4 << 20;
// Freeing a very large value has pauses, which leave processor time to other processes on the host.
constexpr size_t kFreedKeysPerStep = 400;
constexpr Micros kFreeInterval = kMicrosPerMilli / 2;
// Freed elements are scattered, so their pages can hold other sizes only when nearly all are gone. Freeing therefore
// has to be so many times as fast as storing, and a turn takes up to so many steps for that [deleted-is-free].
constexpr uint64_t kFreedBytesPerStoredByte = 8;
constexpr size_t kFreeingStepsPerTurnMax = 256;

// The part that is free near the limit is for writes that are on their way. The member is not near any more when twice
// as much is free, so that small changes around the bound are not reported each time.
bool is_near_limit(uint64_t bytes, uint64_t max, bool was_near) {
  const uint64_t left = (was_near ? 2 : 1) * (max / kNearLimitParts);
  return max != 0 && bytes > max - left;
}

// It begins with Redis' text, which clients recognize.
std::string out_of_memory_error(engine::EvictionPolicy policy, const EvictionScope& scope) {
  constexpr std::string_view kUsual = protocol::errors::kOutOfMemory;
  if (scope.has_all_keys()) return std::string(kUsual);
  if (policy == engine::EvictionPolicy::noeviction)
    return concat(kUsual, " evict-only has no effect, because maxmemory-policy is noeviction.");
  return concat(kUsual, " maxmemory-policy ", engine::policy_name(policy),
                " evicts only the keys that evict-only names. Delete other keys, name more, or raise maxmemory.");
}

}  // namespace

void MemoryLimit::decide_backpressure() {
  const size_t uncommitted = chains_.uncommitted_bytes();
  const size_t held = committer_.outbox().bytes();
  const auto is_too_much = [this](size_t bytes, size_t usual_max) {
    const size_t max = std::min(usual_max, static_cast<size_t>(budget_.in_flight));
    return bytes > (backpressure_ ? max / 2 : max);
  };
  const bool wanted = is_too_much(uncommitted, kUncommittedBytesMax) || is_too_much(held, kQueueBytesMax) ||
                      holds_requests() || waits_for_disk_;
  if (std::exchange(backpressure_, wanted) != wanted && notify_) notify_();
}

void MemoryLimit::set(uint64_t max, const engine::EvictionSettings& settings, const EvictionScope& scope) {
  error_ = out_of_memory_error(settings.policy, scope);
  const EvictionScope in_force = settings.policy == engine::EvictionPolicy::noeviction ? EvictionScope() : scope;
  if (std::exchange(scope_, in_force) != in_force) {
    ceiling_.reset();
    copy_room_ = {};
  }
  if (max != max_ || settings.policy != eviction_.policy) ceiling_.reset();
  if (settings.policy != eviction_.policy) copy_room_ = {};
  if (max != max_) slots_when_full_ = 0;
  max_ = max;
  eviction_ = settings;
  eviction_.protected_bytes_max = max == 0 ? UINT64_MAX : max / engine::kProtectedParts;
  if (!evicts()) may_evict_ = false;
  if (database_) configure_database();
}

void MemoryLimit::configure_database() {
  database_->set_eviction(eviction_);
  database_->store().set_eviction_scope(scope_);
  database_->store().reshaper().set_received_bytes_max(
      allows_compression() ? std::optional(received_dictionaries_bytes_max(max_, evicts())) : std::nullopt);
}

uint64_t MemoryLimit::kept_bytes() const { return database_ ? database_->store().kept().plain_bytes() : 0; }

// A script may write keys that it has not declared, and COPY may write into another database.
bool MemoryLimit::is_for_cache(const protocol::CommandSpec& command, std::span<const std::string_view> args,
                               uint8_t db) const {
  if (protocol::runs_script(command) || command.id == protocol::CommandId::copy) return false;
  if (!command.has(protocol::kDenyOom)) return true;
  std::vector<size_t> positions;
  protocol::key_positions(command, args, positions);
  return std::ranges::all_of(positions, [&](size_t at) { return scope_.has(db, args[at]); });
}

void MemoryLimit::set_may_evict(bool may_evict) {
  may_evict_ = may_evict && evicts();
  if (!may_evict_) ceiling_.reset();
}

protocol::NodeState MemoryLimit::memory_state() const {
  if (evicts()) return {};
  return {is_full(), chains_.acknowledgements().near_limit()};
}

// [in-flight-is-no-data]. The backlogs give way to everything else. Intent records may become data, so only a bounded
// part of them is left out. Remembered replies share that part [replies-forgotten].
uint64_t MemoryLimit::needed_bytes() const {
  if (!database_) return 0;
  const uint64_t stored = database_->memory_bytes();
  const uint64_t undecided = stored - database_->garbage_bytes() - database_->settled_bytes();
  const uint64_t left_out =
      std::min({undecided + chains_.senders().answer_bytes(), max_ / 2, static_cast<uint64_t>(budget_.transactions)});
  return stored - left_out + chains_.remembered_bytes() - chains_.backlog().bytes() - chains_.stream().bytes() +
         listener_bytes_;
}

uint64_t MemoryLimit::saved_bytes() const { return database_ ? database_->store().reshaper().saved_bytes() : 0; }

// Kept keys need no slack, which would otherwise take much of a small cache beside them.
uint64_t MemoryLimit::target() const {
  const uint64_t kept = keeps() && database_ ? database_->store().kept().bytes : 0;
  return max_ - (max_ - std::min(kept, max_ - max_ / kLeastSlackParts)) / kSlackParts;
}

// Keys with a TTL are taken to be of average size. Protected keys count as evictable, because they lose their
// protection long before they fill a member [protected-keys].
protocol::StoredBytes MemoryLimit::stored_bytes() const {
  protocol::StoredBytes stored{.usable = evicts() ? target() : max_ - CopyRoom::kept_free(max_)};
  stored.kept_max = max_ - CopyRoom::kept_free(max_);
  if (!database_) return stored;
  stored.all = database_->settled_bytes();
  stored.plain = stored.all + saved_bytes();
  if (!evicts()) return stored;
  const engine::KeptSums& kept = database_->store().kept();
  stored.kept = kept.plain_bytes();
  const engine::KeyCounts counts{database_->counts().keys - kept.keys, database_->counts().expires - kept.expiring};
  const uint64_t cache = keeps() && counts.keys == 0 ? 0 : stored.all - kept.bytes;
  const bool spares_some = engine::spares_keys_without_deadline(eviction_.policy) && counts.expires < counts.keys;
  stored.evictable = spares_some ? cache / counts.keys * counts.expires : cache;
  return stored;
}

// What is remembered for retries cannot be evicted. It is rounded up, so that the capacity seldom has to be restated.
// Kept keys are rounded down, and leave one step, because they have a limit of their own.
uint64_t MemoryLimit::capacity() const {
  if (max_ == 0 || !evicts()) return UINT64_MAX;
  const uint64_t step = max_ / kRoundParts + 1;
  const uint64_t most = max_ - max_ / kSlackParts;  // unlike target(), it does not change with each kept key
  const uint64_t room = most - std::min(most, ((chains_.senders().bytes() + listener_bytes_) / step + 1) * step);
  if (!keeps() || !database_ || room <= step) return room;
  return room - std::min(room - step, database_->store().kept().bytes / step * step);
}

MemoryNeed MemoryLimit::need() const {
  if (max_ == 0 || !evicts() || !database_) return MemoryNeed::none;
  const uint64_t bytes = level();
  if (bytes <= max_) return MemoryNeed::none;
  if (is_standby_ && bytes - chains_.backlog().bytes() - chains_.stream().bytes() <= max_) return MemoryNeed::none;
  const bool can_make_room = is_standby_ ? may_compress() && !compression_rests_ : database_->has_evictable_keys();
  if (!can_make_room || ceiling_.is_stalled()) return MemoryNeed::refuse;
  return ceiling_.is_exceeded_by(bytes) ? MemoryNeed::wait : MemoryNeed::none;
}

bool MemoryLimit::fits(Slot slot, uint64_t bytes) const {
  if (bytes < kMappedBytes) bytes = engine::allocated_bytes(bytes);
  if (bytes >= capacity() || need() == MemoryNeed::refuse) return false;
  if (!member_levels_.may_refuse(bytes)) return true;
  const auto& ranges = chains_.membership().ranges();
  const auto range = std::ranges::lower_bound(ranges, slot, {}, &protocol::TableRange::last);
  if (range == ranges.end()) return true;
  std::vector<MemberId> others = range->chain;  // this member's own last statement may be out of date
  std::erase(others, chains_.membership().self());
  return !member_levels_.refuses(others, bytes);
}

protocol::MemoryLevel MemoryLimit::statement() const {
  protocol::MemoryLevel said;
  said.capacity = capacity();
  said.need = need();
  if (chains_.learner().has_outdated()) return said;  // no current key shall make room for outdated ones
  if (const uint64_t bytes = level(); max_ != 0 && may_evict() && bytes > target()) {
    const uint64_t ahead = std::min(max_ / kAheadParts, kAheadBytesMax);
    // A limit far below the level must not make the rounds tiny.
    said.excess = std::min(bytes - target() + ahead, std::max(max_, bytes / 2) / kRoundParts + 1);
  }
  return said;
}

bool MemoryLimit::allows_compression() const { return eviction_.compresses && max_ >= kCompressedCacheMin; }

// A read expands a hash or list that was compressed under another policy, so that has to be compressed again.
bool MemoryLimit::may_compress() const {
  return allows_compression() && database_ && (evicts() || database_->strings_compressed() > 0);
}

bool MemoryLimit::wants_compression() const { return may_compress() && level() > target(); }

void MemoryLimit::update_compression(bool gets_moved_keys) {
  if (!database_) return;
  const CompressionChoice choice = choose_compression({.max = max_,
                                                       .used = used_bytes(),
                                                       .level = load_ ? level() : 0,
                                                       .is_allowed = allows_compression(),
                                                       .evicts = evicts(),
                                                       .has_compressed = saved_bytes() > 0,
                                                       .learns = chains_.learner().learns(),
                                                       .gets_expanded_values = gets_moved_keys,
                                                       .load = load_});
  database_->store().reshaper().fit_dictionary(max_);
  database_->set_compression(choice.compresses_new, choice.expands, choice.compresses_all);
}

MemoryLimit::Loading::Loading(MemoryLimit& memory, LoadSize size) : memory_(memory) {
  memory_.load_ = size;
  memory_.update_compression();
}

MemoryLimit::Loading::~Loading() {
  memory_.load_.reset();
  memory_.update_compression();
}

// Whether the missing copies are known to fit, so that they may use all of maxmemory [full-repairs].
bool MemoryLimit::repairs_to_the_brim() const { return may_fill_ || chains_.learner().lacks_only_empty_slots(); }

// A cache that was switched to noeviction is fuller than that policy lets a member become. A copy of it also needs
// dictionaries from each of its sources [compressed-repairs]. A chain of one member fills all of maxmemory too.
uint64_t MemoryLimit::allowance_for_copies() const {
  const bool fills = repairs_to_the_brim() || chains_.learner().learns_home();
  if (evicts() || !database_ || (saved_bytes() == 0 && !fills)) return 0;
  return database_->store().reshaper().memory_bytes() + max_ / kNearLimitParts;
}

// Keys are evicted for the backlog, but no write is refused for it [missed-records].
void MemoryLimit::limit_backlog() {
  const uint64_t free = max_ == 0 ? UINT64_MAX : target() - std::min(target(), needed_bytes());
  uint64_t most = max_ == 0 ? Backlog::kUsualBytesMax : max_ / kBacklogParts;
  if (!can_evict()) most = std::min(most, free);
  const uint64_t data = plain_bytes() - chains_.backlog().bytes();
  chains_.backlog().set_bytes_max(std::max(most, std::min(free / 2, data / kRoomyBacklogParts)));
}

// The same holds for the stream's backlog. A full node keeps a little of it, so that followers get its deletions.
void MemoryLimit::set_stream_bytes_max(uint64_t bytes) {
  if (!chains_.stream().is_on()) return;
  if (max_ != 0) bytes = std::min(bytes, max_ / kStreamParts);
  if (max_ != 0 && !can_evict()) {
    const uint64_t free = max_ - std::min(max_, needed_bytes() + chains_.backlog().bytes());
    bytes = std::min(bytes, std::max(free, max_ / kSlackParts));
  }
  chains_.stream().set_bytes_max(bytes);
}

uint64_t MemoryLimit::entry_bytes(Slot slot) const {
  uint64_t bytes = 0;
  for (uint8_t db = 0; db < engine::kDatabaseCount; ++db) {
    if (const engine::Keyspace* const keys = database_->store().keyspace(slot, db)) bytes += keys->entry_bytes;
  }
  return bytes;
}

bool MemoryLimit::must_drop(Slot slot, uint64_t most) const {
  return level() > most && level() - most > entry_bytes(slot) / kNearLimitParts;
}

// Outdated copies go before they make this member evict current keys or refuse writes [kept-copy]. A member of a cache
// that was full already may stay as full as it was.
void MemoryLimit::limit_kept_copies() {
  if (level_when_left_ == 0) level_when_left_ = level();
  const uint64_t most = evicts() ? max_ : std::clamp(level_when_left_, max_ - 3 * (max_ / kNearLimitParts), max_);
  Learner& learner = chains_.learner();
  for (size_t left = kKeptSlotsDroppedPerTurnMax; left > 0 && level() > most && learner.has_outdated(); --left) {
    const Slot slot = learner.last_outdated();
    // Nothing is evicted for the excess until the copy has caught up, so no request may wait for that.
    if (!must_drop(slot, most)) return ceiling_.reset();
    learner.drop_outdated(slot);
  }
}

// Writes may fill more memory than copies may. So the slots that a full member has handed over would not all fit
// again, unless they may use all of maxmemory [cancel-ends].
bool MemoryLimit::lacks_former_slots(uint64_t bytes) {
  const Membership& membership = chains_.membership();
  if (std::exchange(counted_at_, membership.table_version()) != membership.table_version()) {
    slots_held_ = ring::count_slots_of(membership.self(), membership.ranges());
  }
  if (is_near_limit(bytes, max_, true)) slots_when_full_ = std::max(slots_when_full_, slots_held_);
  return slots_held_ < slots_when_full_;
}

void MemoryLimit::check(Micros now) {
  if (chains_.backlog().is_needed()) limit_backlog();
  if (!chains_.learner().returns()) {
    level_when_left_ = 0;
  } else if (max_ != 0) {
    limit_kept_copies();
  }
  if (evicts()) return check_evicting(now);
  need_ = MemoryNeed::none;
  check_stages(needed_bytes(), lasting_bytes(), now);
}

// Stops first copies and then writes, as the bytes that cannot be evicted come near the limit. Copies can wait for
// memory that is being freed. Writes cannot, so only the `lasting` bytes count for them [deleted-is-free].
void MemoryLimit::check_stages(uint64_t bytes, uint64_t lasting, Micros now) {
  Acknowledgements& told = chains_.acknowledgements();
  told.set_near_limit(is_near_limit(lasting, max_, told.near_limit()));
  const uint64_t allowance = max_ == 0 ? 0 : allowance_for_copies();
  const bool rescues = allowance > 0 || (max_ != 0 && lacks_former_slots(bytes)) || chains_.learner().rescues() ||
                       chains_.learner().returns() || chains_.learner().learns_home() || repairs_to_the_brim();
  const bool can_make_room = chains_.learner().has_outdated();
  room_ = copy_room_.update(can_make_room ? std::min(bytes, target()) : bytes, max_, now, rescues, allowance);
  // The leader cannot give this node a part of the home [whole-copy-fits].
  if (room_ == protocol::CopyRoom::own && chains_.learner().learns_home()) room_ = protocol::CopyRoom::any;
  if (room_ != protocol::CopyRoom::none) return chains_.learner().set_room(Learner::Room::enough);
  const bool complete_fit = rescues || chains_.learner().has_room() || !is_near_limit(lasting, max_, false);
  chains_.learner().set_room(complete_fit ? Learner::Room::for_complete : Learner::Room::none);
}

// A copy makes room for itself as a write does. So there is room until nothing can be evicted [room-for-copies].
void MemoryLimit::check_evicting(Micros now) {
  if (may_evict_ && max_ != 0) ceiling_.update(level(), max_, max_ / kSlackParts, now);
  need_ = need();
  // The sources refuse writes only above maxmemory, so that is where their copy ends too [full-repairs].
  const bool fills = repairs_to_the_brim() && level() <= max_ + max_ / kNearLimitParts;
  const bool is_exhausted = need_ == MemoryNeed::refuse && !chains_.learner().has_outdated() && !fills;
  if (keeps()) {  // [kept-fits]
    const uint64_t of_senders = chains_.senders().bytes() - chains_.senders().answer_bytes();
    const uint64_t bytes = !is_exhausted ? kept_bytes() + of_senders + listener_bytes_ : max_;
    return check_stages(bytes, bytes, now);
  }
  chains_.acknowledgements().set_near_limit(false);
  const bool fits = copy_room_.update(is_exhausted ? max_ : 0, max_, now) == protocol::CopyRoom::any;
  room_ = fits ? protocol::CopyRoom::any : protocol::CopyRoom::none;
  chains_.learner().set_room(fits ? Learner::Room::enough : Learner::Room::none);
}

void MemoryLimit::free_some(Micros now) {
  const uint64_t before = needed_bytes();
  const bool in_haste = max_ != 0 && before > max_;
  if (now < free_at_ && !in_haste) return;
  const uint64_t stored = freeing_goes_on_ ? before - std::min(before, needed_after_freeing_) : 0;
  size_t steps = 0;
  do {
    freeing_goes_on_ = database_ && database_->free_some(kFreedKeysPerStep);
    needed_after_freeing_ = needed_bytes();
  } while (freeing_goes_on_ && stored > 0 && ++steps < kFreeingStepsPerTurnMax &&
           needed_after_freeing_ + kFreedBytesPerStoredByte * stored > before);
  free_at_ = now + (freeing_goes_on_ && !in_haste ? kFreeInterval : 0);
}

}  // namespace chainring::node
