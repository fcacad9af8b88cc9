// Knows for how long a key has had its committed value at least [quiet-snapshot]. Keys share the entries of a table by
// their hashes, so a deleted key has a time too. A collision only makes a key seem less quiet.
//
// A commit counts from the end of its iteration of the event loop, because the clock is read only before that.
//
// Pure. Thread-safety: none; one owner. Limits: it takes 256 KiB from the first question on, and no work before that.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "node/chain/record.h"

namespace chainring::node {

class QuietTimes {
 public:
  [[nodiscard]] bool is_in_use() const { return !committed_at_.empty(); }

  // REQUIRES for these two: is_in_use().
  [[gnu::noinline]] void begin_turn(Now now) {
    if (now.mono <= now_) return;
    const Micros began = std::exchange(now_, now.mono);
    const Micros ended = std::clamp(now.last_turn_ended, began, now_);
    for (const uint32_t entry : changed_) committed_at_[entry] = static_cast<uint32_t>(ended);
    changed_.clear();
    if (std::exchange(have_all_changed_, false)) all_committed_at_ = ended;
  }
  // A record with these RecordBody::key_hashes is committed.
  [[gnu::noinline]] void note_commit(std::string_view key_hashes) {
    if (key_hashes.empty() || changed_.size() + key_hashes.size() / sizeof(uint64_t) > kEntries) return note_all();
    for_each_hash(key_hashes, [this](uint64_t hash) {
      changed_.push_back(static_cast<uint32_t>(hash % kEntries));
      committed_at_[changed_.back()] = static_cast<uint32_t>(now_);
    });
  }
  // Any key may have got another committed value.
  void note_all() { have_all_changed_ = true; }

  // It is 0 at the first call. `now` is the time of the turn.
  [[nodiscard]] Micros of(uint64_t hash, Micros now) {
    if (!is_in_use()) {
      committed_at_.assign(kEntries, static_cast<uint32_t>(now_ = now));
      note_all();
    }
    if (have_all_changed_) return 0;
    const uint32_t age = static_cast<uint32_t>(now_) - committed_at_[hash % kEntries];  // too low after 71 minutes
    return std::min<Micros>(age, now_ - all_committed_at_);
  }

 private:
  static constexpr size_t kEntries = size_t{1} << 16;

  std::vector<uint32_t> committed_at_;  // the low bits of the times
  std::vector<uint32_t> changed_;       // the entries of this turn
  Micros all_committed_at_ = 0;
  bool have_all_changed_ = false;  // in this turn
  Micros now_ = 0;
};

}  // namespace chainring::node
