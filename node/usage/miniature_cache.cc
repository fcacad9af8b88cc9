#include "node/usage/miniature_cache.h"

#include "engine/value.h"

namespace chainring::node {
namespace {

// A lowered limit is reached over several uses, so that none of them takes long.
constexpr int kEvictionsPerUseMax = 64;

uint32_t high_half(uint64_t id) { return static_cast<uint32_t>(id >> 32); }

}  // namespace

void MiniatureCache::set_limit(uint64_t bytes_max, const engine::EvictionSettings& settings) {
  bytes_max_ = bytes_max;
  settings_ = settings;
}

bool MiniatureCache::apply(const protocol::FollowedUse& use) {
  using enum protocol::FollowedUse::Kind;
  const uint64_t id = use.hash ^ uint64_t{use.db} << 56;
  const auto found = positions_.find(high_half(id));
  Key* const key = found == positions_.end() ? nullptr : &keys_[found->second];
  const bool is_there = key != nullptr && key->deadline > use.at;
  if (is_there && use.kind != removal) {
    touch(*key, use);
  } else {
    if (key != nullptr) erase(found->second);
    if (use.kind == hit || use.kind == write) insert(id, use);
  }
  for (int left = kEvictionsPerUseMax; bytes_ > bytes_max_ && left > 0; --left) {
    if (evict_one(use.at)) continue;
    // The real cache would have refused the write.
    if (const auto added = positions_.find(high_half(id)); !is_there && added != positions_.end()) erase(added->second);
    break;
  }
  return is_there;
}

void MiniatureCache::insert(uint64_t id, const protocol::FollowedUse& use) {
  if (use.bytes > bytes_max_) return;  // in a small sample, one large value would displace all others
  const uint8_t reuses = ranking_.after_insert(id, use.bytes, use.at, {keys_.size(), bytes_});
  positions_[high_half(id)] = static_cast<uint32_t>(keys_.size());
  keys_.push_back({id, use.at, use.deadline, use.bytes, use.slot, use.db,
                   static_cast<uint8_t>(reuses & engine::Ranking::kReusesMax), false});
  bytes_ += use.bytes;
}

void MiniatureCache::touch(Key& key, const protocol::FollowedUse& use) {
  using enum protocol::FollowedUse::Kind;
  if (use.kind != miss) bytes_ = bytes_ - std::exchange(key.bytes, use.bytes) + use.bytes;
  const bool is_refill = key.awaits_refill && use.kind == write;
  key.awaits_refill = use.kind == miss;
  if (is_refill) return;
  if (use.kind == write) key.deadline = use.deadline;
  key.reuses = ranking_.after_use({key.used_at, key.reuses}, use.at, keys_.size(), true) & engine::Ranking::kReusesMax;
  key.used_at = use.at;
}

void MiniatureCache::erase(size_t position) {
  Key& key = keys_[position];
  bytes_ -= key.bytes;
  positions_[high_half(keys_.back().id)] = static_cast<uint32_t>(position);
  positions_.erase(high_half(key.id));
  key = keys_.back();
  keys_.pop_back();
}

void MiniatureCache::erase_if(const std::function<bool(const Key&)>& goes) {
  for (size_t position = keys_.size(); position-- > 0;) {
    if (goes(keys_[position])) erase(position);
  }
}

// Returns false if the policy spares all sampled keys.
bool MiniatureCache::evict_one(Millis now) {
  const engine::EvictionPolicy policy = settings_.policy;
  size_t victim = SIZE_MAX;
  engine::Coldness coldest = 0;
  for (uint32_t left = 2 * settings_.samples; left > 0; --left) {
    const size_t position = random_.below(keys_.size());
    const Key& key = keys_[position];
    if (key.deadline <= now) {
      erase(position);
      return true;
    }
    if (key.deadline == engine::kNoDeadline && spares_keys_without_deadline(policy)) continue;
    const engine::Coldness coldness = ranks_by_use(policy)
                                          ? ranking_.coldness({key.used_at, key.reuses}, key.bytes, now)
                                          : unranked_coldness(policy, key.deadline - now, random_);
    if (coldness < coldest) continue;
    coldest = coldness;
    victim = position;
  }
  if (victim == SIZE_MAX) return false;
  const Key& key = keys_[victim];
  ranking_.fit_history(keys_.size(), {keys_.size(), bytes_});
  ranking_.note_eviction(key.id, {key.used_at, key.reuses});
  erase(victim);
  return true;
}

}  // namespace chainring::node
