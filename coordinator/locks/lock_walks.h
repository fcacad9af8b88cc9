// Work at the leader that looks at many locks, in the order of their places and over as many turns as it takes
// [short-turns]. Locks may come and go meanwhile. Each lock that is held throughout is met once.
//
// Volatile. Thread-safety: none; one owner. The context is not owned and outlives them.
#pragma once

#include <list>
#include <optional>
#include <string>

#include "coordinator/locks/lock_context.h"
#include "protocol/glob.h"
#include "protocol/reply.h"
#include "protocol/rules_change.h"

namespace chainring::coordinator {

// KEYS, LOCK LIST, SCAN, DBSIZE and RANDOMKEY. They wait for each other, and hold up nothing else.
class LockWalks {
 public:
  // Looks that all waiting walks may still need: some seconds of work. Beyond it further walks are refused.
  static constexpr uint64_t kLooksOwedMax = uint64_t{1} << 24;
  static constexpr size_t kWalksMax = 65536;

  explicit LockWalks(LockContext& context) : context_(context) {}

  // REQUIRES: the leadership was confirmed after the request came, and the earlier requests are answered.
  void add(LeaderRequest request);
  void work();  // once in a turn
  [[nodiscard]] bool has_work() const { return next_walk() != walks_.end(); }
  // Whether the first walk waits until expired locks are removed [lock-time].
  [[nodiscard]] bool awaits_expiry() const {
    return !walks_.empty() && context_.space.earliest_deadline() <= walks_.front().came_at;
  }
  void abort_requests();  // at the end of the term

 private:
  struct Walk {
    LeaderRequest request;
    Millis came_at = 0;        // in lock time
    uint64_t newest_part = 0;  // LockSpace::newest_part() then
    uint64_t looks = 0;        // that it is expected to need
    std::optional<protocol::Glob> pattern = {};
    uint64_t next_place = 0;
    uint64_t last_place = 0;
    std::string found = {};  // keys, as bulk strings
    size_t count = 0;        // of them
    protocol::ReplySize size{kLockReplyBytesMax};
  };

  [[nodiscard]] std::list<Walk>::const_iterator next_walk() const;
  [[nodiscard]] bool may_begin(const Walk& walk) const;
  // These return nullopt when more locks remain.
  [[nodiscard]] std::optional<std::string> advance(Walk& walk, LookBudget& looks);
  [[nodiscard]] std::optional<std::string> list(Walk& walk, LookBudget& looks);
  [[nodiscard]] std::string scan(const LockCommand& command, LookBudget& looks);

  LockContext& context_;
  std::list<Walk> walks_;
  uint64_t looks_owed_ = 0;
};

// What the locks say to the change of the rules that is under way [lock-patterns].
struct PatternVerdict {
  bool is_open = false;                   // matching locks are looked for, or waited for
  std::optional<std::string> in_the_way;  // locks that would become data, as protocol::KeysInTheWay lists them
  friend bool operator==(const PatternVerdict&, const PatternVerdict&) = default;
};

// Looks for the locks that only a pattern makes locks which is being removed. Their holders are served
// meanwhile, but no new ones are granted.
class PatternRemoval {
 public:
  static constexpr Micros kRecheckInterval = 50 * kMicrosPerMilli;

  explicit PatternRemoval(LockContext& context) : context_(context) {}

  void restart();  // the names have changed
  void work();     // REQUIRES: no entry is in flight
  [[nodiscard]] Micros next_tick() const { return verdict_.is_open ? works_at_ : kNever; }
  [[nodiscard]] const PatternVerdict& verdict() const { return verdict_; }

 private:
  LockContext& context_;
  PatternVerdict verdict_;
  Micros waits_until_ = 0;
  Micros works_at_ = 0;
  uint64_t next_place_ = 0;
  protocol::KeysInTheWay met_;  // in this walk
};

}  // namespace chainring::coordinator
