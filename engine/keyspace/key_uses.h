// Records how keys are used, for eviction, OBJECT IDLETIME and OBJECT FREQ.
//
// An entry has 39 bits for that, Entry::usage(). From the lowest bit on:
//
//   under an LFU policy:   [1][reuses: 2][Redis' counter: 8][time of the last use, in 8 ms: 28]
//   under other policies:  [0][reuses: 2][time of the last use, in ms: 36]
//
// So idle times are right for 23 days under an LFU policy, and for two years otherwise. A key keeps its layout until
// its next use, and both layouts can be read under every policy.
//
// Every member of a chain marks the writes that it applies. Reads reach the other members as hints [read-hints].
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/time.h"
#include "engine/eviction/eviction.h"
#include "engine/eviction/ranking.h"
#include "engine/eviction/use_counter.h"
#include "engine/keyspace/entry.h"
#include "engine/table/key_place.h"
#include "protocol/wire/eviction_messages.h"

namespace chainring::engine {

// The other members of this member's chains, which answer reads too.
class OtherReaders {
 public:
  virtual ~OtherReaders() = default;
  // Asks the members of the slot's chain for the hints that they have not sent yet [idle-time].
  virtual void ask(Slot slot) = 0;
  // Whether they have answered, or have had their time for that.
  [[nodiscard]] virtual bool have_answered(Slot slot) const = 0;
  // Whether the slot's keys may have been read without a hint. They count as used now [unheard-is-used].
  [[nodiscard]] virtual bool may_have_read(Slot slot) const = 0;
};

class KeyUses {
 public:
  // Hints that only help the ranking are left out while so many hints wait.
  static constexpr size_t kRepeatsMax = 1024;

  void set(const EvictionSettings& settings);
  [[nodiscard]] EvictionPolicy policy() const { return policy_; }
  [[nodiscard]] uint64_t protected_bytes_max() const { return protected_bytes_max_; }
  [[nodiscard]] bool ranks() const { return ranks_; }
  // The time that uses are marked with.
  void set_clock(Millis now) {
    if (now != now_) move_clock(now);
  }
  [[nodiscard]] Millis clock() const { return now_; }
  // Whether the next uses are those of a head, which hears of all uses of its keys.
  void set_at_head(bool at_head) { at_head_ = at_head; }

  void note(Entry& entry, uint64_t stored_keys) {
    ranks_ ? note_ranked(entry, stored_keys) : entry.set_usage(static_cast<uint64_t>(now_) << kTimeShift);
  }
  // A cheap test. It is false for every entry that has a counter.
  [[nodiscard]] bool was_used_this_second(const Entry& entry) const {
    return entry.usage() - usage_of_second_ < uint64_t{kMillisPerSecond} << kTimeShift;
  }
  // Marks a read like note(), if nobody has to hear of it and nothing is ranked. Otherwise it returns false.
  [[nodiscard]] bool try_note_read(Entry& entry) const {
    if (ranks_ || !was_used_this_second(entry)) return false;
    entry.set_usage(static_cast<uint64_t>(now_) << kTimeShift);
    return true;
  }
  // Marks a read, and leaves a hint if it is news to other members. `ranked_keys` is 0 for a kept key.
  void note_read(Entry& entry, const KeyPlace& key, uint64_t ranked_keys, bool at_head);
  // Marks a read that another member has answered.
  void note_hint(Entry& entry, const protocol::ReadHint& hint, uint64_t ranked_keys, bool at_head);
  // Marks the key as used just before this second, so that its next read leaves a hint. Its reuses and counter stay.
  void note_unheard(Entry& entry) const;
  void add_hint(const KeyPlace& key, protocol::ReadHint::Kind kind);

  // There are no hints without other readers. They are not owned, and may be nullptr.
  void set_other_readers(OtherReaders* others) { others_ = others; }
  [[nodiscard]] OtherReaders* other_readers() const { return others_; }
  // The owner of the other readers empties it.
  [[nodiscard]] std::vector<protocol::ReadHint>& hints() { return hints_; }

  void note_first(Entry& entry, uint64_t hash, Ranking::Stored stored);
  void note_kept(Entry& entry);  // a use that the ranking does not hear of [kept-keys]
  void note_eviction(const Entry& entry, uint64_t hash) { ranking_.note_eviction(hash, uses_of(entry)); }
  void fit_history(uint64_t headed_keys, Ranking::Stored stored) {
    if (ranks_) ranking_.fit_history(headed_keys, stored);
  }

  // `bytes` is the entry's memory. REQUIRES: the policy is one of LRU or LFU.
  [[nodiscard]] Coldness coldness(const Entry& entry, uint64_t bytes) const;

  // What users ask for, and what RESTORE sets.
  [[nodiscard]] uint32_t idle_seconds(const Entry& entry) const;
  void set_idle_seconds(Entry& entry, uint32_t idle) const;
  [[nodiscard]] uint32_t frequency(const Entry& entry) const;
  void set_frequency(Entry& entry, uint32_t count) const;

  [[nodiscard]] uint64_t memory_bytes() const { return ranking_.memory_bytes(); }

 private:
  static constexpr int kTimeShift = 3;

  void move_clock(Millis now);
  void note_ranked(Entry& entry, uint64_t stored_keys);
  [[nodiscard]] uint32_t count_after_use(const Entry& entry);
  [[nodiscard]] Ranking::Uses uses_of(const Entry& entry) const;
  void mark(Entry& entry, uint8_t reuses, uint32_t count) const { mark(entry, reuses, count, now_); }
  void mark(Entry& entry, uint8_t reuses, uint32_t count, Millis time) const;

  Millis now_ = 0;
  Millis second_ = 0;             // now_, in seconds
  uint64_t usage_of_second_ = 0;  // the least Entry::usage() of a key that was used in that second
  OtherReaders* others_ = nullptr;
  std::vector<protocol::ReadHint> hints_;
  EvictionPolicy policy_ = EvictionPolicy::noeviction;
  uint64_t protected_bytes_max_ = 0;
  bool ranks_ = false;  // the policy is one of LRU or LFU
  bool at_head_ = true;
  UseCounter counter_;
  Ranking ranking_;
  uint32_t chance_ = 1;  // a linear congruential generator's state: members need not agree on what is kept here
};

}  // namespace chainring::engine
