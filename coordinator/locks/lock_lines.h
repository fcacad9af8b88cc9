// The clients that wait in LOCK ACQUIRE, in one line for each lock [lock-line].
//
// **[all-names]** Several names are granted together, with one token, and a waiter holds none of them while it waits.
// All lines have the same order, that of arrival. So the oldest waiter is first in all its lines, and waiters cannot
// block each other in a circle. A waiter keeps a free name from later waiters only for a while (kKeepsFor), because one
// of them may be the holder of its other name. An owner does not queue for a name that it holds.
//
// **[shared-locks]** A shared lock is a hash in which each owner has its own token and deadline. `MOST n` admits the
// asker while fewer than n owners hold it. New sharers wait behind an exclusive waiter.
//
// Volatile: a new leader begins without waiters, and their routers ask again. Thread-safety: none; one owner. The
// context is not owned and outlives it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "coordinator/locks/lock_trial.h"
#include "protocol/usage/heavy_names.h"

namespace chainring::coordinator {

class LockLines {
 public:
  static constexpr size_t kWaitersMax = 65536;
  static constexpr size_t kBytesMax = size_t{64} << 20;  // of their requests
  // A waiter for several names keeps a free one from later waiters for as long as it has already waited, and at
  // least for this time. Then one of them may pass. So each pass doubles the time, which soon exceeds any holder's.
  static constexpr Micros kKeepsFor = kMicrosPerSecond;
  // How often a line is looked at in which waiters of a silent router were passed over.
  static constexpr Micros kSilenceRecheck = 50 * kMicrosPerMilli;

  explicit LockLines(LockContext& context) : context_(context) {}

  [[nodiscard]] size_t count() const { return waiters_.size(); }
  [[nodiscard]] size_t count(uint8_t db, std::string_view name) const;
  void count_by_lock(protocol::HeavyNames& locks) const {
    for (const auto& [key, line] : lines_) locks.add(key.second, key.first, {line.places.size()});
  }
  [[nodiscard]] bool has_room(const LeaderRequest& request) const {
    return count() < kWaitersMax && bytes_ + request.bytes() <= kBytesMax && memory_bytes_ < context_.queue_bytes_max();
  }
  // Whether a request that is in no line may be granted before those that are.
  [[nodiscard]] bool may_go_first(const LeaderRequest& request, const protocol::LockCall& call, LockTrial& trial) const;

  // REQUIRES: it is a well-formed LOCK ACQUIRE, has_room(), and no waiter has its id.
  void add(LeaderRequest request);
  // Its time is up now. Returns false if it is in no line.
  bool hurry(const WaiterId& id);
  // These remove waiters without an answer.
  void forget(const WaiterId& id);
  void forget_link(ConnId link);
  [[nodiscard]] std::vector<LeaderRequest> take_all();

  // The lock has changed, or any lock may have.
  void note_change(uint8_t db, std::string_view name);
  void note_any_change();
  // Call it at the beginning of each batch.
  void begin_batch();
  // Removes and returns a waiter whose turn it is, and whose locks are available in the trial.
  [[nodiscard]] std::optional<LeaderRequest> take_granted(LockTrial& trial);
  [[nodiscard]] std::optional<LeaderRequest> take_timed_out();
  [[nodiscard]] Micros next_tick() const;

 private:
  using Place = std::pair<Micros, uint64_t>;  // since when it waits, and a number that tells equals apart
  struct Waiter {
    LeaderRequest request;
    protocol::LockCall call;  // its views are of the request
    Micros until = 0;
  };
  struct Line {
    std::set<Place> places;
    Micros kept_since = kNever;  // since when the lock is available, and a waiter for several names keeps it so
    Micros check_at = kNever;
  };
  using Lines = std::map<LockKey, Line>;

  [[nodiscard]] bool is_passed_over(const Waiter& waiter) const;
  [[nodiscard]] bool is_first(Place place, uint8_t db, const protocol::LockCall& call, LockTrial& trial) const;
  [[nodiscard]] static Micros keeps_until(const Line& line, Place place) {
    return line.kept_since == kNever ? kNever : line.kept_since + std::max(kKeepsFor, line.kept_since - place.first);
  }
  [[nodiscard]] bool wait_for_transactions(const LockKey& key, const Waiter& waiter);
  [[nodiscard]] std::optional<Place> find_granted(Lines::iterator at, LockTrial& trial);
  void check_at(Lines::iterator at, Micros time);
  LeaderRequest remove(Place place);

  LockContext& context_;
  std::map<Place, Waiter> waiters_;
  std::map<WaiterId, Place> by_id_;
  std::set<std::pair<Micros, Place>> timeouts_;
  Lines lines_;
  std::set<std::pair<Micros, LockKey>> checks_;
  std::set<LockKey> stalled_;  // lines that wait for a transaction over several slots
  uint64_t arrivals_ = 0;
  size_t bytes_ = 0;
  size_t memory_bytes_ = 0;
};

}  // namespace chainring::coordinator
