#include "engine/keyspace/key_uses.h"

#include <algorithm>
#include <utility>

namespace chainring::engine {
namespace {

constexpr uint64_t kHasCounter = 1;
constexpr int kReusesShift = 1, kCounterShift = 3, kCountedTimeShift = 11;
constexpr int kTimeBits = 36, kCountedTimeBits = 31;  // of milliseconds
constexpr int kCountedTimeDropped = 3;                // low bits that are not stored
constexpr uint32_t kIdleSecondsMax = (1U << 24) - 1;  // as in Redis

// The time before `now` with these low bits. A time shortly after `now` comes from a faster clock, and counts as now.
Millis time_with(uint64_t low_bits, int bits, Millis now) {
  const uint64_t range = uint64_t{1} << bits;
  const uint64_t idle = (static_cast<uint64_t>(now) - low_bits) & (range - 1);
  return idle > range - range / 16 ? now : now - static_cast<Millis>(idle);
}

uint32_t minute_of(Millis time) { return static_cast<uint32_t>(time / 60'000); }

}  // namespace

void KeyUses::set(const EvictionSettings& settings) {
  policy_ = settings.policy;
  protected_bytes_max_ = settings.protected_bytes_max;
  counter_.set(settings.lfu_log_factor, settings.lfu_decay_minutes);
  const bool ranks = ranks_by_use(policy_);
  if (std::exchange(ranks_, ranks) != ranks) ranking_.reset(now_);
}

[[gnu::noinline]] void KeyUses::move_clock(Millis now) {
  now_ = now;
  second_ = now / kMillisPerSecond;
  usage_of_second_ = (static_cast<uint64_t>(second_ * kMillisPerSecond) & ((uint64_t{1} << kTimeBits) - 1))
                     << kTimeShift;
}

Ranking::Uses KeyUses::uses_of(const Entry& entry) const {
  const uint64_t usage = entry.usage();
  const Millis used_at = (usage & kHasCounter) == 0
                             ? time_with(usage >> kTimeShift, kTimeBits, now_)
                             : time_with(usage >> kCountedTimeShift << kCountedTimeDropped, kCountedTimeBits, now_);
  return {used_at, static_cast<uint8_t>(usage >> kReusesShift & Ranking::kReusesMax)};
}

void KeyUses::mark(Entry& entry, uint8_t reuses, uint32_t count, Millis time) const {
  const auto now = static_cast<uint64_t>(time);
  const uint64_t rest = counts_frequency(policy_)
                            ? now >> kCountedTimeDropped << kCountedTimeShift | count << kCounterShift | kHasCounter
                            : now << kTimeShift;
  entry.set_usage(rest | uint64_t{reuses} << kReusesShift);
}

[[gnu::always_inline]] inline uint32_t KeyUses::count_after_use(const Entry& entry) {
  if (!counts_frequency(policy_)) return 0;
  chance_ = chance_ * 1664525 + 1013904223;
  const bool was_counted = (entry.usage() & kHasCounter) != 0;
  return was_counted ? counter_.after_use(frequency(entry), chance_) : UseCounter::kCountOfNew;
}

void KeyUses::note_kept(Entry& entry) { mark(entry, 0, count_after_use(entry)); }

void KeyUses::note_ranked(Entry& entry, uint64_t stored_keys) {
  const uint32_t count = count_after_use(entry);
  mark(entry, ranking_.after_use(uses_of(entry), now_, stored_keys, at_head_), count);
}

void KeyUses::add_hint(const KeyPlace& key, protocol::ReadHint::Kind kind) {
  if (others_ != nullptr) hints_.push_back({key.hash, static_cast<uint32_t>(second_), key.slot, key.db, kind});
}

void KeyUses::note_read(Entry& entry, const KeyPlace& key, uint64_t ranked_keys, bool at_head) {
  using enum protocol::ReadHint::Kind;
  if (!ranks_) {
    if (!was_used_this_second(entry)) add_hint(key, first);
    return entry.set_usage(static_cast<uint64_t>(now_) << kTimeShift);
  }
  const Ranking::Uses before = uses_of(entry);
  const uint32_t count = count_after_use(entry);
  if (count != 0 && count > frequency(entry)) {
    add_hint(key, counted);
  } else if (before.used_at < second_ * kMillisPerSecond) {
    add_hint(key, first);
  } else if (!at_head && hints_.size() < kRepeatsMax) {
    add_hint(key, repeat);
  }
  mark(entry, ranked_keys == 0 ? 0 : ranking_.after_use(before, now_, ranked_keys, at_head), count);
}

// The ranking needs milliseconds, and gets its hints so soon that they count as uses of this moment.
void KeyUses::note_hint(Entry& entry, const protocol::ReadHint& hint, uint64_t ranked_keys, bool at_head) {
  if (!ranks_ && hint.second == second_) {
    if (!was_used_this_second(entry)) entry.set_usage(usage_of_second_);
    return;
  }
  const Ranking::Uses before = uses_of(entry);
  if (!ranks_) return mark(entry, 0, 0, std::clamp(Millis{hint.second} * kMillisPerSecond, before.used_at, now_));
  const uint32_t count = frequency(entry) + (hint.kind == protocol::ReadHint::Kind::counted ? 1 : 0);
  mark(entry, ranked_keys == 0 ? 0 : ranking_.after_use(before, now_, ranked_keys, at_head),
       std::min(count, UseCounter::kCountMax));
}

void KeyUses::note_unheard(Entry& entry) const {
  mark(entry, uses_of(entry).reuses, frequency(entry), second_ * kMillisPerSecond - 1);
}

void KeyUses::note_first(Entry& entry, uint64_t hash, Ranking::Stored stored) {
  if (!ranks_) return entry.set_usage(static_cast<uint64_t>(now_) << kTimeShift);
  mark(entry, ranking_.after_insert(hash, entry.memory_bytes(), now_, stored), UseCounter::kCountOfNew);
}

// Under an LFU policy, many uses in a row count too. The counter's first step is only the second use of a key.
Coldness KeyUses::coldness(const Entry& entry, uint64_t bytes) const {
  Ranking::Uses uses = uses_of(entry);
  if (const uint32_t count = frequency(entry); count > UseCounter::kCountOfNew + 1) {
    uses.reuses =
        static_cast<uint8_t>(std::clamp<uint32_t>(count - UseCounter::kCountOfNew, uses.reuses, Ranking::kReusesMax));
  }
  return ranking_.coldness(uses, bytes, now_);
}

uint32_t KeyUses::idle_seconds(const Entry& entry) const {
  return static_cast<uint32_t>(now_ / 1000 - uses_of(entry).used_at / 1000);
}

void KeyUses::set_idle_seconds(Entry& entry, uint32_t idle) const {
  entry.set_usage(static_cast<uint64_t>(now_ - Millis{std::min(idle, kIdleSecondsMax)} * 1000) << kTimeShift);
}

uint32_t KeyUses::frequency(const Entry& entry) const {
  if ((entry.usage() & kHasCounter) == 0) return UseCounter::kCountOfNew;
  const auto count = static_cast<uint32_t>(entry.usage() >> kCounterShift & UseCounter::kCountMax);
  return counter_.decayed(count, minute_of(now_) - minute_of(uses_of(entry).used_at));
}

void KeyUses::set_frequency(Entry& entry, uint32_t count) const { mark(entry, 0, count); }

}  // namespace chainring::engine
