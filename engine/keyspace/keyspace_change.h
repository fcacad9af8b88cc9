// Stands around a change of one keyspace, and afterwards updates its deadline index and the sums of the KeyStore. Only
// the files that define KeyStore and Reshaper include this.
//
// Thread-safety: none. Ownership: none; it is a local variable.
#pragma once

#include "engine/keyspace/key_store.h"

namespace chainring::engine {

class KeyStore::Change {
 public:
  // `key` tells the slot and the database. Its hash matters only when an entry is forgotten or learned.
  Change(KeyStore& store, const Key& key, Keyspace& keys)
      : store_(store),
        key_(key),
        keys_(keys),
        count_(keys.table.size()),
        expiring_(keys.expiring),
        bytes_(keys.memory_bytes()),
        earliest_(keys.deadlines.earliest()) {}
  [[gnu::always_inline]] ~Change() {
    const bool resized = keys_.table.size() != count_;
    if (before_ != after_ || (resized && !keys_.deadlines.is_idle())) {
      keys_.deadlines.update(keys_.table, key_.hash, before_, after_);
    }
    const uint64_t more_bytes = keys_.memory_bytes() - bytes_;
    store_.memory_bytes_ += more_bytes;
    if (key_.db >= kDatabaseCount) {
      store_.count_in_flight(key_.db, more_bytes);
    } else if (resized || keys_.expiring != expiring_) {
      count(keys_.table.size() - count_, keys_.expiring - expiring_);
    }
    if (keys_.deadlines.earliest() != earliest_) store_.update_earliest(key_.slot);
    if (store_.kept_ != nullptr) [[unlikely]]
      store_.kept_->finish(key_, keys_);
  }
  Change(const Change&) = delete;
  Change& operator=(const Change&) = delete;

  // Call these for the key's entry before and after it changes. The table may be changed in any order around them.
  void forget(const Entry* entry) {
    if (store_.kept_ != nullptr) [[unlikely]]
      store_.kept_->forget(key_, *entry);
    keys_.entry_bytes -= entry->memory_bytes();
    if (entry->is_protected() && !holds_traces(key_.db)) [[unlikely]] {
      keys_.protected_keys -= as_protected(entry);
      store_.protected_ -= as_protected(entry);
    }
    if (!entry->timed()) return;
    keys_.expiring -= entry->has_deadline() ? 1 : 0;
    recount_expiring_elements(entry->has_expiring_elements(), false);
    before_ = entry->next_deadline();
  }
  void learn(const Entry* entry) {
    if (store_.kept_ != nullptr) [[unlikely]]
      store_.kept_->learn(key_, *entry);
    const uint64_t bytes = entry->memory_bytes();
    keys_.entry_bytes += bytes;
    if (bytes > store_.largest_string_bytes_ && entry->type() == ValueType::string)
      store_.largest_string_bytes_ = bytes;
    if (entry->is_protected()) [[unlikely]]
      add_protected(as_protected(entry));
    if (!entry->timed()) return;
    keys_.expiring += entry->has_deadline() ? 1 : 0;
    recount_expiring_elements(false, entry->has_expiring_elements());
    after_ = entry->next_deadline();
  }
  // These three are for a change of elements. A decrease of the bytes is a difference that has wrapped around.
  void resize(const Entry* entry, uint64_t more_bytes) {
    if (store_.kept_ != nullptr) [[unlikely]]
      store_.kept_->resize(key_, *entry, more_bytes);
    keys_.entry_bytes += more_bytes;
    if (entry->is_protected()) [[unlikely]]
      add_protected({0, 0, more_bytes});
  }
  void move_deadline(Millis before, Millis after) {
    before_ = before;
    after_ = after;
  }
  void recount_expiring_elements(bool had, bool has) {
    if (had == has) return;
    const uint64_t more = has ? 1 : UINT64_MAX;
    keys_.with_expiring_elements += static_cast<uint32_t>(more);
    if (key_.db < kDatabaseCount) store_.slot_sums_.add(key_.slot, key_.db, {.subexpiry = more});
  }

 private:
  static ProtectedKeys as_protected(const Entry* entry) {
    return {1, entry->has_deadline() ? 1U : 0U, entry->memory_bytes()};
  }
  void add_protected(const ProtectedKeys& more) {
    if (holds_traces(key_.db)) return;
    keys_.protected_keys += more;
    store_.protected_ += more;
  }
  // A decrease is a difference that has wrapped around.
  void count(uint64_t more_keys, uint64_t more_expiring) {
    Counts& counts = store_.counts_[key_.slot];
    counts.keys += static_cast<uint32_t>(more_keys);
    counts.expiring += static_cast<uint32_t>(more_expiring);
    store_.all_.keys += more_keys;
    store_.all_.expiring += more_expiring;
    store_.slot_sums_.add(key_.slot, key_.db, {more_keys, more_expiring});
  }

  KeyStore& store_;
  const Key& key_;
  Keyspace& keys_;
  const uint64_t count_;
  const uint64_t expiring_;
  const uint64_t bytes_;
  const Millis earliest_;
  Millis before_ = kNoDeadline;
  Millis after_ = kNoDeadline;
};

}  // namespace chainring::engine
