// How many clients wait for a lock, for the status. Clients wait by asking again, so a waiter is a connection that was
// refused a lock within the last kPeriod, or two, and has not got one since. What scripts try is not seen.
//
// Volatile, at the leader. Limits: kWaitersMax in a period. Thread-safety: none; one owner.
#pragma once

#include <unordered_set>

#include "coordinator/locks/lock_commands.h"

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
  // `client`: its id, which each process draws from a range of its own.
  void note_unchanged(const LockCommand& command, uint64_t client) {
    if (!takes_lock(command) || present_.size() == kWaitersMax) return;
    earlier_.erase(client);
    present_.insert(client);
  }
  void note_proposed(const LockCommand& command, uint64_t client) {
    if (count() == 0 || !takes_lock(command)) return;
    earlier_.erase(client);
    present_.erase(client);
  }
  [[nodiscard]] size_t count() const { return present_.size() + earlier_.size(); }

 private:
  static bool takes_lock(const LockCommand& command) {
    using protocol::CommandId;
    const CommandId id = command.spec->id;
    return id == CommandId::lock_acquire || id == CommandId::setnx ||
           (id == CommandId::set && set_condition(command.args).kind == SetCondition::Kind::absent);
  }

  std::unordered_set<uint64_t> present_;
  std::unordered_set<uint64_t> earlier_;  // and not in present_
  Micros period_ends_ = 0;
};

}  // namespace chainring::coordinator
