#include "node/store/eviction.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/bytes.h"
#include "engine/keyspace/key_store.h"
#include "node/store/held_keys.h"
#include "protocol/wire/runs.h"

namespace chainring::node {
namespace {

using protocol::FrameType;

// Each of these takes less than a millisecond.
constexpr size_t kEvictedKeysPerTurnMax = 1000;
constexpr size_t kWalkedKeptKeysPerTurnMax = 5000;
constexpr size_t kCompressedKeysPerTurnMax = 256;
// An offer rests on a sample that is at most so old.
constexpr Micros kSampleLifetime = 10 * kMicrosPerMilli;
constexpr Micros kHistoryFitInterval = 100 * kMicrosPerMilli;

// Loads what the evictions of the last victims in the list are going to touch. Returns how many these are.
size_t load_victims(const Chains& chains, std::span<const engine::Victim> victims) {
  std::array<engine::KeyPlace, engine::kLookedAheadMax> keys;
  size_t count = 0;
  for (const engine::Victim& victim : victims.last(std::min(victims.size(), keys.size())))
    keys[count++] = {victim.hash, victim.slot, victim.db};
  chains.look_ahead({keys.data(), count});
  return count;
}

}  // namespace

bool Eviction::handles(FrameType type) { return type == FrameType::memory_level || type == FrameType::eviction_offer; }

void Eviction::on_frame(MemberId from, const protocol::Frame& frame, Micros now) {
  if (from == kNoMember || !database_) return;
  if (frame.type == FrameType::memory_level) {
    if (const auto level = frame.read<protocol::MemoryLevel>()) memory_.member_levels().on_level(from, *level, now);
  } else if (const auto offer = frame.read<protocol::EvictionOffer>()) {
    rounds_.on_offer(from, *offer, now);
  }
}

void Eviction::send(MemberId to, FrameType type, const auto& message) {
  const WireVersion version = database_->store().version().current();
  messages_.push_back({to, type, version, encode(message, version)});
}

bool Eviction::has_kept_keys_to_walk() const {
  return memory_.keeps() && database_ && database_->store().kept_keys()->has_work();
}

void Eviction::work(const ring::Table& table, bool may_change, Now now) {
  if (has_kept_keys_to_walk()) database_->store().kept_keys()->work(kWalkedKeptKeysPerTurnMax);
  // Keys move uncompressed, and faster than samples would find them [loads-compressed].
  const bool gets_keys = table.placement().is_moving() && memory_.evicts() && memory_.saved_bytes() > 0;
  if (may_change || memory_.is_loading()) memory_.update_compression(gets_keys);
  compression_goes_on_ = false;
  if (may_change && memory_.wants_compression()) compress(now.mono);
  if (memory_.is_standby()) memory_.set_compression_rests(!compression_goes_on_ && memory_.wants_compression());
  MemberLevels& levels = memory_.member_levels();
  if (!memory_.evicts() && levels.members().empty()) return;
  follow(table);
  const auto is_committed = [this](const MemberLevels::Record& record) {
    return chains_.committed(record.slot) >= record.sequence;
  };
  pay_debts(table, now);  // of the statements that came in this turn, before anything else is taken for committed
  levels.forget_past(is_committed, now.mono);
  make_offers(now.mono);
  state_level(now.mono);
}

Micros Eviction::next_work(Micros now) const {
  if (compression_goes_on_ || memory_.member_levels().has_work()) return now;
  if (!memory_.evicts()) return kNever;
  if (has_kept_keys_to_walk()) return now;
  return std::max(now, rounds_.due(statement()));
}

// The tail of a chain hears the level of a learner too, because it sends the copy.
void Eviction::follow(const ring::Table& table) {
  if (std::exchange(sampled_under_, memory_.eviction().policy) != sampled_under_) shared_.clear();
  if (std::exchange(followed_, table.version()) == followed_) return;
  shared_.clear();
  std::set<MemberId> heads;
  for (const protocol::TableRange& range : table.message().ranges) {
    if (range.chain.empty() || !stores(range, self())) continue;
    heads.insert(range.chain.front());
    if (!ring::contains(range.chain, self())) heads.insert(range.chain.back());
  }
  rounds_.set_heads(heads, self());
}

// ---- as a member ----------------------------------------------------------------------------------------------------

void Eviction::compress(Micros now) {
  if (!trial_.is_due(now)) return;
  const Slots idle = busy_.others_among({{0, kSlotCount - 1}});
  trial_.note(database_->compress(idle, kCompressedKeysPerTurnMax, random_, keys_held_by(locks_)), now);
  compression_goes_on_ = trial_.is_due(now) && memory_.wants_compression();
}

protocol::MemoryLevel Eviction::statement() const {
  protocol::MemoryLevel level = memory_.statement();
  if (compression_goes_on_ && trial_.pays()) level.excess = 0;
  return level;
}

void Eviction::state_level(Micros now) {
  const protocol::MemoryLevel level = statement();
  if (now < rounds_.due(level)) return;
  for (const auto& [head, said] : rounds_.begin(level, now)) {
    if (head == self()) {
      memory_.member_levels().on_level(head, said, now);
    } else {
      send(head, FrameType::memory_level, said);
    }
  }
}

// ---- as a head ------------------------------------------------------------------------------------------------------

Eviction::Shared& Eviction::shared_with(const ring::Table& table, MemberId member) {
  const auto [at, is_new] = shared_.try_emplace(member);
  if (!is_new) return at->second;
  for (const protocol::TableRange& range : table.message().ranges) {
    const bool serves = !range.chain.empty() && range.chain.front() == self() && range.next_epoch == 0;
    if (serves && stores(range, member)) protocol::append_run(at->second.slots, {range.first, range.last});
  }
  return at->second;
}

// Busy slots and locked keys are sampled too: cold keys can go in a moment, and no hot key shall go in their place.
// That ends when they have kept this head from evicting for long.
void Eviction::sample(Shared& shared, uint64_t bytes, Micros now) {
  const bool is_stuck = shared.blocked_since <= now - EvictionRounds::kAnswerTimeout;
  if (is_stuck) {
    const Slots idle = busy_.others_among(shared.slots);
    shared.victims = database_->find_victims(idle, bytes, random_, keys_held_by(locks_));
    // The locked keys may be so many that the sample has met no others.
    if (shared.victims.keys.empty())
      shared.victims = database_->find_victims(locks_.without_locks(idle), bytes, random_);
  } else {
    shared.victims = database_->find_victims(shared.slots, bytes, random_);
  }
  shared.sampled_at = now;
  if (is_stuck && !busy_.any() && locks_.empty()) shared.blocked_since = kNever;
}

void Eviction::pay_debts(const ring::Table& table, Now now) {
  MemberLevels& levels = memory_.member_levels();
  if (!levels.has_work()) return;
  if (history_fitted_at_ <= now.mono - kHistoryFitInterval) {
    history_fitted_at_ = now.mono;
    const uint64_t level = memory_.level();
    database_->fit_history(shared_with(table, self()).slots);
    if (memory_.level() > level) memory_.note_jump_of_level();  // [writes-wait]
  }
  ops_.clear();
  size_t keys_left = kEvictedKeysPerTurnMax;
  for (auto& [id, member] : levels.members()) {
    static_cast<void>(shared_with(table, id));
    if (!memory_.may_evict()) member.debt = 0;
    pay_debt(table, id, keys_left, now.mono);
  }
  committer_.append_removals(ops_, now.wall, kEvictedEvent);
  std::vector<MemberLevels::Record> records;
  for (const engine::Ops::OfSlot& of : ops_.slots()) records.push_back({of.slot, chains_.applied(of.slot)});
  levels.end_batch(std::move(records), now.mono);
  // A debt shrinks by what is uncommitted, so a member that waits cannot afford lazy acknowledgements.
  if (levels.any_waits()) {
    levels.for_each_uncommitted([this](const auto& record) { chains_.want_commit(record.slot, record.sequence); });
  }
}

// Victims in a busy slot are kept, so that each round does not draw another sample in vain.
bool Eviction::waits_for_busy_slots(Shared& shared, Micros now) {
  const auto is_busy = [this](const engine::Victim& victim) { return busy_.contains(victim.slot); };
  if (shared.victims.keys.empty() || !std::ranges::all_of(shared.victims.keys, is_busy)) return false;
  shared.blocked_since = std::min(shared.blocked_since, now);
  return shared.blocked_since > now - EvictionRounds::kAnswerTimeout;
}

// A debt that a fresh sample cannot pay is dropped. The member's next statement renews it.
void Eviction::pay_debt(const ring::Table& table, MemberId member, size_t& keys_left, Micros now) {
  MemberLevels& levels = memory_.member_levels();
  MemberLevels::Member& owed = levels.members().at(member);
  Shared& shared = shared_.at(member);
  std::vector<engine::Victim>& victims = shared.victims.keys;
  if (owed.debt > 0 && waits_for_busy_slots(shared, now)) owed.debt = 0;
  size_t loaded = 0;
  for (bool may_sample = true; owed.debt > 0 && keys_left > 0;) {
    if (victims.empty() || victims.back().coldness < owed.level.least_coldness) {
      if (!std::exchange(may_sample, false)) owed.debt = 0;
      if (owed.debt > 0) sample(shared, owed.debt, now);
      loaded = 0;
      continue;
    }
    loaded = (loaded == 0 ? load_victims(chains_, victims) : loaded) - 1;
    const engine::Victim victim = victims.back();
    victims.pop_back();
    if (busy_.contains(victim.slot) || is_key_held(locks_, victim.slot, victim.hash) ||
        !chains_.heads(victim.slot, 0)) {
      shared.blocked_since = std::min(shared.blocked_since, now);
    } else if (const uint64_t bytes = database_->evict(victim, ops_); bytes > 0) {
      levels.note_eviction(table.range(victim.slot), bytes);
      if (shared.blocked_since > now - EvictionRounds::kAnswerTimeout) shared.blocked_since = kNever;
      may_sample = true;
      --keys_left;
    }
  }
}

void Eviction::make_offers(Micros now) {
  for (auto& [id, member] : memory_.member_levels().members()) {
    if (!std::exchange(member.awaits_offer, false)) continue;
    Shared& shared = shared_.at(id);
    protocol::EvictionOffer offer;
    if (memory_.may_evict()) {
      if (shared.victims.keys.empty() || shared.sampled_at <= now - kSampleLifetime) sample(shared, 0, now);
      offer = {shared.victims.among_bytes, shared.victims.typical};
    }
    if (id == self()) {
      rounds_.on_offer(id, offer, now);
    } else {
      send(id, FrameType::eviction_offer, offer);
    }
  }
}

}  // namespace chainring::node
