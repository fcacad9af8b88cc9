// How many clients wait for a lock, for the status. Clients wait by asking again, so a waiter is an owner that was
// refused a lock within the last kPeriod, or two, and has not got it since. What scripts try is not seen.
//
// Volatile, at the leader. Limits: kWaitersMax in a period. Thread-safety: none; one owner.
#pragma once

#include <optional>
#include <unordered_set>

#include "coordinator/locks/lock_commands.h"
#include "protocol/slot.h"

namespace chainring::coordinator {

class LockWaiters {
 public:
  static constexpr Micros kPeriod = 1500 * kMicrosPerMilli;
  static constexpr size_t kWaitersMax = 65536;

  void tick(Micros now) {
    if (now < period_ends_) return;
    earlier_ = std::exchange(present_, {});
    if (now >= period_ends_ + kPeriod) earlier_.clear();
    period_ends_ = now + kPeriod;
  }
  void note_unchanged(const LockCommand& command) {
    const std::optional<uint64_t> waiter = waiter_of(command);
    if (!waiter || present_.size() == kWaitersMax) return;
    earlier_.erase(*waiter);
    present_.insert(*waiter);
  }
  void note_proposed(const LockCommand& command) {
    const std::optional<uint64_t> waiter = count() == 0 ? std::nullopt : waiter_of(command);
    if (!waiter) return;
    earlier_.erase(*waiter);
    present_.erase(*waiter);
  }
  [[nodiscard]] size_t count() const { return present_.size() + earlier_.size(); }

 private:
  // A hash of the lock and of who wants it.
  static std::optional<uint64_t> waiter_of(const LockCommand& command) {
    const auto from = [&](size_t key) {
      return protocol::key_hash(command.args[key]) * 31 + protocol::key_hash(command.args[key + 1]);
    };
    using protocol::CommandId;
    const CommandId id = command.spec->id;
    if (id == CommandId::lock_acquire) return from(2);
    const bool takes = id == CommandId::setnx ||
                       (id == CommandId::set && set_condition(command.args).kind == SetCondition::Kind::absent);
    return takes ? std::optional(from(1)) : std::nullopt;
  }

  std::unordered_set<uint64_t> present_;
  std::unordered_set<uint64_t> earlier_;  // and not in present_
  Micros period_ends_ = 0;
};

}  // namespace chainring::coordinator
