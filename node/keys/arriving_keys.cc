#include "node/keys/arriving_keys.h"

#include <algorithm>

#include "engine/keyspace/entry.h"
#include "engine/keyspace/key_store.h"

namespace chainring::node {

bool is_in_any_database(const engine::Database& database, Slot slot, std::string_view key) {
  engine::TextScratch scratch;
  for (uint8_t db = 0; db < engine::kDatabaseCount; ++db) {
    if (database.slot_bytes(slot, db) != 0 && database.view(slot, key, db, scratch)) return true;
  }
  return false;
}

void ArrivingKeys::follow(uint64_t era) {
  if (std::exchange(era_, era) == era) return;
  recent_ = decltype(recent_)();
  older_ = decltype(older_)();
  large_.clear();
  ++changes_of_large_;
  known_keys_max_ = kKnownKeysMax;
  wanted_.clear();
  pending_.clear();
  has_news_ = false;
}

// The record that brought a key may be lost with its epoch, and the key is then in its previous slot again.
uint64_t ArrivingKeys::under_epoch(Slot slot, uint64_t hash) const { return hash + chains_.epoch(slot); }

void ArrivingKeys::note_arrival(Slot slot, uint64_t hash) const {
  if (recent_.size() >= known_keys_max_) older_ = std::exchange(recent_, {});
  recent_.insert(under_epoch(slot, hash));
  large_.erase(under_epoch(slot, hash));
}

bool ArrivingKeys::may_be_elsewhere(Slot slot, std::string_view key, uint8_t db) const {
  if (!rules_.placement.has_two_slots(key)) return false;
  const engine::KeyStore& keys = database_->store();
  return rules_.placement.slot_of(key) != slot || keys.find(keys.key_in(slot, key, db)) == nullptr;
}

void ArrivingKeys::note_change(Slot slot, std::span<const std::string_view> keys) {
  if (keys.empty()) ++changes_of_large_;  // as by a flush
  for (const std::string_view key : keys) changes_of_large_ += large_.erase(under_epoch(slot, database_->hash_of(key)));
}

void ArrivingKeys::note_large(Slot slot, uint64_t hash) {
  if (large_.size() >= kKnownKeysMax) large_.clear();
  has_news_ |= large_.insert(under_epoch(slot, hash)).second;
}

bool ArrivingKeys::has_arrived(Slot slot, std::string_view key) const {
  const uint64_t hash = database_->hash_of(key);
  if (recent_.contains(under_epoch(slot, hash))) return true;
  if (!older_.contains(under_epoch(slot, hash))) {
    const bool may_be_provisional =
        busy_.contains(slot) || !locks_.is_free(slot, {&hash, 1}, TransactionLocks::Use::read);
    if (may_be_provisional || !is_in_any_database(*database_, slot, key)) return false;
  }
  note_arrival(slot, hash);
  return true;
}

bool ArrivingKeys::want(Slot slot, std::string_view key) {
  const uint64_t hash = database_->hash_of(key);
  if (is_pending(hash)) return true;
  if (wanted_.size() >= kWantedKeysMax) return false;
  pending_.insert(hash);
  wanted_.push_back({slot, rules_.placement.other_slot_of(key), std::string(key), hash});
  has_news_ = true;
  return true;
}

std::optional<uint64_t> ArrivingKeys::want_keys(Slot slot, std::span<const std::string_view> keys) {
  if (std::ranges::any_of(keys, [&](std::string_view key) { return rules_.placement.slot_of(key) != slot; }))
    return std::nullopt;
  std::optional<uint64_t> last;
  for (const std::string_view key : keys) {
    if (!lacks(slot, key)) continue;
    if (!want(slot, key)) return last.value_or(database_->hash_of(key));
    last = database_->hash_of(key);
  }
  return last;
}

// A key that found no room among the wanted ones needs another try as soon as there is room.
bool ArrivingKeys::is_awaited(Slot slot, uint64_t hash) const {
  return (is_pending(hash) || wanted_.size() >= kWantedKeysMax) && !recent_.contains(under_epoch(slot, hash));
}

}  // namespace chainring::node
