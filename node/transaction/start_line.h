// Decides which transaction begins its next attempt. The first transaction of each GroupQueue is in this line while it
// has no attempt. It is *due*, *paused* until a time, or *heavy*, which means that it waits until fewer bytes are in
// flight [in-flight-is-no-data]. Heavy ones go first when there is room for them. Otherwise the oldest goes first.
//
// Pure. Thread-safety: none; one owner. The memory limit is not owned and outlives it. It keeps only the numbers of the
// transactions, and no call visits those that merely wait [wake-next].
#pragma once

#include <optional>
#include <set>
#include <utility>

#include "node/transaction/led_transaction.h"

namespace chainring::node {

class StartLine {
 public:
  // A shorter transaction does not wait for the bytes of others.
  static constexpr size_t kHeavyBytesMin = 2048;

  explicit StartLine(const MemoryLimit& memory) : memory_(memory) {}

  // These three add the transaction, or move it if it is in the line already.
  void make_due(LedTransaction& transaction) {
    remove(transaction);
    transaction.begins_at = 0;
    due_.insert(transaction.number);
  }
  void make_heavy(const LedTransaction& transaction) {
    remove(transaction);
    heavy_.insert(transaction.number);
  }
  void pause(LedTransaction& transaction, Micros until) {
    remove(transaction);
    transaction.begins_at = until;
    paused_.emplace(until, transaction.number);
  }
  // Nothing happens if it is not in the line.
  void remove(const LedTransaction& transaction) {
    paused_.erase({transaction.begins_at, transaction.number});
    due_.erase(transaction.number);
    heavy_.erase(transaction.number);
  }

  // The transactions whose pauses are over become due.
  void end_pauses(Micros now) {
    for (; !paused_.empty() && paused_.begin()->first <= now; paused_.erase(paused_.begin())) {
      due_.insert(paused_.begin()->second);
    }
  }
  [[nodiscard]] Micros next_pause_end() const { return paused_.empty() ? kNever : paused_.begin()->first; }
  [[nodiscard]] bool any_due() const { return !due_.empty(); }
  // The number of the transaction that may begin now. It stays in the line.
  [[nodiscard]] std::optional<uint64_t> next() const {
    const std::set<uint64_t>& line = !heavy_.empty() && has_room_for_bytes() ? heavy_ : due_;
    return line.empty() ? std::nullopt : std::optional(*line.begin());
  }

  // From now on, the attempt of `first` has so many bytes in flight: the weight of its members, or 0 when they hold
  // nobody back any more. REQUIRES: it is called with 0 before the group ends.
  void carry(LedTransaction& first, uint64_t bytes) {
    carried_bytes_ += bytes - std::exchange(first.group.bytes, bytes);
  }
  [[nodiscard]] bool waits_for_bytes(const LedTransaction& transaction) const {
    const bool is_behind_other = !heavy_.empty() && *heavy_.begin() < transaction.number;
    return transaction.weight() >= kHeavyBytesMin && (is_behind_other || !has_room_for_bytes());
  }

 private:
  [[nodiscard]] bool has_room_for_bytes() const { return carried_bytes_ < memory_.room_for_transactions(); }

  const MemoryLimit& memory_;
  std::set<std::pair<Micros, uint64_t>> paused_;  // with LedTransaction::begins_at
  std::set<uint64_t> due_;
  std::set<uint64_t> heavy_;
  uint64_t carried_bytes_ = 0;  // the sum of LedTransaction::Group::bytes
};

}  // namespace chainring::node
