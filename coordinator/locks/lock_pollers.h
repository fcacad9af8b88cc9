// How many clients wait for a lock by asking again and again, for the status. A poller is a connection that was refused
// a lock within the last kPeriod, or two, and has not got one since. What scripts try is not seen.
//
// Volatile, at the leader. Limits: kPollersMax in a period. Thread-safety: none; one owner.
#pragma once

#include <algorithm>
#include <unordered_map>

#include "base/text.h"
#include "base/time.h"
#include "coordinator/locks/lock_commands.h"
#include "protocol/usage/heavy_names.h"

namespace chainring::coordinator {

class LockPollers {
 public:
  static constexpr Micros kPeriod = 1500 * kMicrosPerMilli;
  static constexpr size_t kPollersMax = 65536;

  void tick(Micros now) {
    if (now < period_ends_) return;
    earlier_ = std::exchange(present_, {});
    if (now >= period_ends_ + kPeriod) earlier_.clear();
    period_ends_ = now + kPeriod;
  }
  // `client`: its id, which each process draws from a range of its own.
  void note(const LockCommand& command, uint8_t db, uint64_t client, bool has_changed) {
    if ((has_changed && count() == 0) || !takes_lock(command)) return;
    earlier_.erase(client);
    if (has_changed) present_.erase(client);
    if (!has_changed && present_.size() < kPollersMax)
      present_[client] = protocol::NamedCounts::of(command.args[static_cast<size_t>(command.spec->first_key)], db, {1});
  }
  [[nodiscard]] size_t count() const { return present_.size() + earlier_.size(); }
  void count_by_lock(protocol::HeavyNames& locks) const {
    for (const auto& [client, lock] : present_) locks.add(lock);
    for (const auto& [client, lock] : earlier_) locks.add(lock);
  }

 private:
  static bool takes_lock(const LockCommand& command) {
    using protocol::CommandId;
    const CommandId id = command.spec->id;
    const auto is_nx = [](std::string_view arg) { return equals_ignoring_case(arg, "nx"); };
    return id == CommandId::lock_acquire || id == CommandId::setnx ||
           (id == CommandId::set && std::ranges::any_of(command.args.subspan(3), is_nx));
  }

  std::unordered_map<uint64_t, protocol::NamedCounts> present_;
  std::unordered_map<uint64_t, protocol::NamedCounts> earlier_;  // and not in present_
  Micros period_ends_ = 0;
};

}  // namespace chainring::coordinator
