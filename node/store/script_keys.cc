#include "node/store/script_keys.h"

#include <algorithm>
#include <utility>

#include "node/keys/long_names.h"
#include "node/keys/request_keys.h"
#include "protocol/lock_keys.h"

namespace chainring::node {
namespace {

constexpr size_t kSearchedMax = 16;  // so few are looked through
constexpr size_t kKeysMax = 65'536;  // of more keys a record names none
constexpr std::string_view kOtherSlot =
    "ERR Script attempted to access keys that do not hash to the same slot; rolled back";
constexpr std::string_view kLockAmongOthers =
    "ERR Script attempted to access a lock together with other keys; rolled back";

}  // namespace

void ScriptKeys::begin(const Surroundings& surroundings, Slot slot, std::vector<uint64_t> declared, bool anywhere,
                       bool may_span, std::string_view memory_error) {
  around_ = &surroundings;
  slot_ = slot;
  hashes_ = std::move(declared);
  known_.clear();
  wanted_.reset();
  may_span_ = may_span;
  anywhere_ = anywhere;
  whole_slot_ = hashes_.empty() && !anywhere;
  unsettled_ = false;
  memory_error_ = memory_error;
}

Status ScriptKeys::admit(std::string_view key, uint8_t db) {
  const bool is_lock = protocol::is_lock_key(key, around_->rules.lock_prefixes, around_->rules.placement);
  const KeyLocation found = is_lock ? KeyLocation{KeyAt::lock, slot_} : locate_data_key(around_->rules, key, slot_);
  const Slot slot = found.slot;
  if (found.at == KeyAt::refused) return {ErrorCode::unavailable, std::string(protocol::kPatternIsBeingAdded)};
  if (found.at == KeyAt::held_back) {
    unsettled_ = true;
  } else if (found.at == KeyAt::here && around_->arrivals.lacks(slot, key)) {
    // [fetch-before-use]. A transaction fetches each key as it comes to it, without running the script again.
    if (!leaves_for_all_slots()) {
      around_->arrivals.want(slot, key);
      unsettled_ = true;
    }
  } else if (found.at == KeyAt::here) {
    const uint64_t hash = around_->database->hash_of(key);
    if (!around_->locks.any(slot) || (has(hash) && !around_->locks.is_being_flushed(slot, only_database(db))) ||
        around_->locks.admits_found(slot, hash, only_database(db))) {
      if (is_refused_name(*around_->database, around_->rules.placement, slot, db, key)) {
        return {ErrorCode::invalid_argument, std::string(protocol::kTooLongForPattern)};
      }
      note(hash);
      return {};
    }
    unsettled_ = true;
  } else if (found.at == KeyAt::elsewhere && anywhere_ && hashes_.empty() && !whole_slot_) {
    wanted_ = slot;
  } else {
    static_cast<void>(leaves_for_all_slots());
  }
  return {ErrorCode::invalid_argument, std::string(is_lock ? kLockAmongOthers : kOtherSlot)};
}

Status ScriptKeys::admit_anywhere(std::string_view key, uint8_t db) {
  TransactionLocks& locks = around_->locks;
  if (!locks.is_being_flushed(slot_, kEveryDatabase) || locks.admits_found(slot_, around_->database->hash_of(key)))
    return admit(key, db);
  unsettled_ = true;
  return {ErrorCode::invalid_argument, std::string(kOtherSlot)};
}

bool ScriptKeys::leaves_for_all_slots() {
  if (may_span_) wanted_ = protocol::kNoSlot;
  return may_span_;
}

bool ScriptKeys::has(uint64_t hash) const {
  return known_.empty() ? std::find(hashes_.begin(), hashes_.end(), hash) != hashes_.end() : known_.contains(hash);
}

void ScriptKeys::note(uint64_t hash) {
  if (whole_slot_) return;
  if (hashes_.size() <= kSearchedMax) {
    if (!has(hash)) hashes_.push_back(hash);
    return;
  }
  if (known_.empty()) known_.insert(hashes_.begin(), hashes_.end());
  if (known_.insert(hash).second) hashes_.push_back(hash);
  whole_slot_ = hashes_.size() > kKeysMax;
  if (whole_slot_) hashes_.clear();
}

}  // namespace chainring::node
