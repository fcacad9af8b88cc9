#include "node/usage/curve_feed.h"

#include <algorithm>

#include "engine/keyspace/key_sample.h"
#include "engine/keyspace/key_store.h"

namespace chainring::node {
namespace {

// So many of the keys of a full node are followed.
constexpr double kFollowedKeys = 2048;
constexpr size_t kUsesPerFit = 1024;
constexpr uint64_t kTargetDriftParts = 64;
constexpr size_t kMemberReadsMax = 4096, kOpenWritesMax = 64;
// FLUSHALL reaches the slots one after the other, and the models are emptied only once in this time.
constexpr Millis kFlushLasts = 100;

double ratio_of(uint64_t part, uint64_t whole) {
  return whole == 0 ? 1 : static_cast<double>(part) / static_cast<double>(whole);
}

uint32_t threshold_for(double share) {
  return static_cast<uint32_t>(std::clamp(share * UINT32_MAX, 1.0, double{UINT32_MAX}));
}

}  // namespace

void CurveFeed::set_headed(const std::vector<protocol::SlotRange>& slots) {
  headed_ = slots;
  const std::bitset<kSlotCount> before = std::exchange(is_headed_, {});
  for (const auto& [first, last] : slots) {
    for (uint32_t slot = first; slot <= last; ++slot) is_headed_[slot] = true;
  }
  has_lost_slots_ |= (before & ~is_headed_).any();
  member_thresholds_.clear();
}

uint32_t CurveFeed::followed_below() const { return database_.store().observation().followed_below; }

void CurveFeed::fit() {
  engine::KeyStore& store = database_.store();
  const Room room = room_();
  const Room before = std::exchange(fitted_to_, room);
  uses_since_fit_ = 0;
  if (room.target == 0) {
    store.observation().followed_below = 0;
    return curve_.reset();
  }
  const EvictionScope scope = store.kept_keys() == nullptr ? EvictionScope() : store.kept_keys()->scope();
  // The target also moves a little with the kept keys.
  const uint64_t drift = scope.has_all_keys() ? 0 : room.target / kTargetDriftParts;
  const bool is_resized = room.target > before.target + drift || before.target > room.target + drift;
  if (is_resized || room.eviction.policy != before.eviction.policy || scope != fitted_scope_) {
    fitted_scope_ = scope;
    curve_ = std::make_unique<HitCurve>();
    seen_ = database_.statistics();
    usable_share_ = 1;
    fits_all_sizes_ = true;
  }
  // Kept keys take the same memory at every size, and the models leave them out [kept-keys].
  const uint64_t kept_bytes = store.kept().bytes;
  const uint64_t keys = store.keys() - store.kept().keys;
  const uint64_t for_keys = room.target - std::min(room.remembered + kept_bytes, room.target - 1);
  const double filled = ratio_of(database_.settled_bytes() - kept_bytes, for_keys);
  // The keys may have been deleted since the eviction, which a sudden fall shows.
  const bool has_evicted = seen_.evicted < database_.statistics().evicted;
  seen_.evicted = database_.statistics().evicted;
  if (has_evicted && filled > 0.9 * last_filled_) usable_share_ = filled;
  usable_share_ = std::min(1.0, std::max(usable_share_, filled));
  last_filled_ = filled;
  fits_all_sizes_ &=
      !has_evicted && 100 * ratio_of(database_.settled_bytes(), for_keys + kept_bytes) < protocol::kCurveSizes.front();

  const double share = keys == 0 ? 1 : kFollowedKeys * filled / usable_share_ / static_cast<double>(keys);
  uint32_t threshold = threshold_for(share);
  for (const auto& [member, theirs] : member_thresholds_) threshold = std::min(threshold, theirs);
  const double headed = ratio_of(count_keys(store, headed_, engine::Sampled::evictable_keys), keys);
  curve_->fit(
      threshold,
      {static_cast<double>(for_keys) * usable_share_ * headed, static_cast<double>(room.fixed + kept_bytes) * headed},
      room.eviction);
  // The heads of other slots may follow somewhat more keys.
  store.observation().followed_below = threshold_for(1.5 * share);
}

protocol::FollowedUse CurveFeed::use_of(const engine::KeyPlace& key, const engine::Entry* entry,
                                        protocol::FollowedUse::Kind kind) const {
  protocol::FollowedUse use{key.hash, database_.store().uses().clock(), 0, 0, key.slot, key.db, kind};
  if (entry == nullptr) return use;
  use.deadline = entry->deadline();
  use.bytes = static_cast<uint32_t>(std::min<uint64_t>(memory_usage_of(*entry), UINT32_MAX));
  return use;
}

// A cache can fill within the second between two reports.
void CurveFeed::count_use() {
  if (++uses_since_fit_ >= kUsesPerFit) fit();
}

bool CurveFeed::is_of_cache(const engine::Key& key) const {
  return key.db < engine::kDatabaseCount && !database_.store().is_kept(key.db, key.text);
}

void CurveFeed::on_read(const engine::Key& key, const engine::Entry* entry) {
  using enum protocol::FollowedUse::Kind;
  if (!is_of_cache(key)) return;
  const protocol::FollowedUse use = use_of({key.hash, key.slot, key.db}, entry, entry == nullptr ? miss : hit);
  if (is_headed_[key.slot]) {
    curve_->add(use);
  } else if (member_reads_.size() < kMemberReadsMax) {
    member_reads_.push_back(use);
  }
  count_use();
}

void CurveFeed::before_write(const engine::Key& key) {
  const auto is_same = [&](const engine::KeyPlace& one) { return one.hash == key.hash && one.db == key.db; };
  if (!is_of_cache(key) || std::ranges::any_of(written_, is_same)) return;
  if (written_.size() == kOpenWritesMax) after_writes();
  written_.push_back({key.hash, key.slot, key.db});
}

// DEL counts even if the real cache has evicted the key, because a larger one may still have it.
void CurveFeed::after_writes() {
  using enum protocol::FollowedUse::Kind;
  for (const engine::KeyPlace& key : written_) {
    const engine::Entry* const entry = database_.store().find_by_hash(key);
    if (curve_) curve_->add(use_of(key, entry, entry == nullptr ? removal : write));
    count_use();
  }
  written_.clear();
}

void CurveFeed::on_flush(uint16_t databases) {
  const Millis now = database_.store().uses().clock();
  if (now >= last_flush_.first + kFlushLasts) last_flush_ = {now, 0};
  if (!curve_ || (databases & ~last_flush_.second) == 0) return;
  last_flush_.second |= databases;
  curve_->flush([databases](const MiniatureCache::Key& key) { return (databases >> key.db & 1) != 0; });
}

void CurveFeed::on_member_reads(MemberId from, const protocol::KeysRead& reads) {
  if (!curve_ || reads.followed_below == 0) return;
  member_thresholds_[from] = reads.followed_below;
  for (const protocol::FollowedUse& read : reads.followed) {
    const bool is_valid = read.slot < kSlotCount && read.db < engine::kDatabaseCount && read.at >= 0 &&
                          read.kind <= protocol::FollowedUse::Kind::miss;
    if (is_valid && is_headed_[read.slot]) curve_->add_late(read);
  }
}

protocol::CurveCounts CurveFeed::report(Millis now) {
  fit();
  if (!curve_) return {};
  if (std::exchange(has_lost_slots_, false))
    curve_->flush([this](const MiniatureCache::Key& key) { return !is_headed_[key.slot]; });
  const engine::Database::Statistics earlier = std::exchange(seen_, database_.statistics());
  if (seen_.hits < earlier.hits || seen_.misses < earlier.misses) {  // CONFIG RESETSTAT
    curve_->forget_counts();
    return curve_->report(now, 0, 0);
  }
  protocol::CurveCounts counts = curve_->report(now, seen_.hits - earlier.hits, seen_.misses - earlier.misses);
  // Few keys of a nearly empty cache are followed, but its curve is flat for certain.
  if (fits_all_sizes_)
    return {counts.reads, counts.hits, counts.reads, 0, std::vector<int64_t>(counts.more_hits.size())};
  return counts;
}

}  // namespace chainring::node
