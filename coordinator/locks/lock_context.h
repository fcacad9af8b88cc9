// What the parts of the leader's lock service share: the replicated locks, the coordinator around them, the lock time,
// and who has a claim on which lock.
//
// Thread-safety: none; one owner. References are not owned and outlive it.
#pragma once

#include <algorithm>
#include <boost/unordered/unordered_flat_set.hpp>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/settings/memory_budget.h"
#include "coordinator/locks/disk_room.h"
#include "coordinator/locks/leader_request.h"
#include "coordinator/locks/lock_space.h"
#include "engine/script/catalogue.h"
#include "protocol/lock_keys.h"
#include "protocol/wire/channel_messages.h"
#include "protocol/wire/frame.h"

namespace chainring::coordinator {

// What the lock service needs of its coordinator.
class LockHost {
 public:
  virtual ~LockHost() = default;

  // Returns the entry's index. An error with resource_exhausted means "not now"; any other, "not at this coordinator".
  [[nodiscard]] virtual Result<uint64_t> propose(LockBatch batch) = 0;
  [[nodiscard]] virtual const engine::Catalogue& scripts() const = 0;
  [[nodiscard]] virtual const ClusterVersion& version() const = 0;
  [[nodiscard]] virtual uint64_t lock_count_max() const = 0;
  // The error for the writes of this request; empty if it may write [standby-state]. The text is static.
  [[nodiscard]] virtual std::string_view write_refusal(const LeaderRequest&) const { return {}; }
  // Returns the error for a request that the coordinators' disks or memory cannot hold, or the empty text
  // [growth-refused, state-fits].
  [[nodiscard]] virtual std::string refuse_growth(const Growth&) const { return {}; }
  [[nodiscard]] virtual const MemoryBudget& budget() const = 0;  // of this coordinator
  // How many coordinators beside the leader have an entry when it is committed.
  [[nodiscard]] virtual size_t replicas() const = 0;

  // Asked when a request that has waited is about to begin. Returns true if a right was revoked meanwhile, and the
  // request has been bounced or refused for that [requests-state-revision]. Otherwise it may update the request's user.
  [[nodiscard]] virtual bool stops_revoked(LeaderRequest& request) = 0;
  // Tells the client's process of the calls that its scripts were refused, ahead of the reply.
  virtual void script_ran(const Origin& origin, protocol::ScriptRan ran) = 0;
  virtual void answer(const Origin& origin, protocol::ReplyStatus status, std::string_view body) = 0;
  // From now on the requests are bounced that its sender has sent after this one, in the same attempt.
  virtual void hold_back(const Origin& origin) = 0;
  // For a write whose entry may still be committed, or never.
  virtual void outcome_unknown(const Origin& origin) = 0;
  // Answers a wait by a new grant. `give_back` is an encoded protocol::LockGiveBack. Returns false if the client was
  // connected here and is gone.
  [[nodiscard]] virtual bool grant(const Origin& origin, std::string_view body, std::string_view give_back) = 0;
  // Whether the process at the other end has missed several heartbeats [waiter-leaves], or a revocation that has got
  // its OK [ok-means-everywhere]. It may then not have withdrawn a waiter that must get no lock.
  [[nodiscard]] virtual bool is_out_of_touch(ConnId link) const = 0;
  // A message on a closed link is lost.
  virtual void send(ConnId link, protocol::FrameType type, std::string_view payload) = 0;
  // The link of the node that heads the slot; kNoConn when there is none.
  [[nodiscard]] virtual ConnId link_of_head(Slot slot) const = 0;
  virtual void log_broken(std::string_view description) = 0;  // of a lock, by LOCK BREAK
};

// The lock time at the leader [lock-time]: the greatest time known when its leadership began, plus what its monotonic
// clock has counted since.
class LockClock {
 public:
  LockClock(Millis base, Micros now) : base_(base), begun_(now) {}

  [[nodiscard]] Millis at(Micros now) const { return base_ + (now - begun_) / kMicrosPerMilli; }
  // The monotonic time at which at() reaches `time`.
  [[nodiscard]] Micros when(Millis time) const {
    if (time <= base_) return begun_;
    Micros after = 0;
    if (__builtin_mul_overflow(time - base_, kMicrosPerMilli, &after) || after > kNever - begun_) return kNever;
    return begun_ + after;
  }

 private:
  Millis base_;
  Micros begun_;
};

// Which names are locks [lock-patterns].
struct LockNames {
  std::vector<std::string> prefixes;
  protocol::Placement placement;
  bool removes_pattern = false;  // the change of the rules that is under way does

  [[nodiscard]] bool contains(std::string_view key) const { return protocol::is_lock_key(key, prefixes, placement); }
  // Whether the name is about to become data. Its holder may renew and release such a lock, but nobody gets a free one.
  [[nodiscard]] bool is_leaving(std::string_view key) const {
    return removes_pattern && placement.would_change_kind(key) && !protocol::is_lock_key(key, prefixes);
  }
};

// The work that is left in this turn, in *looks*: one look is about one examined lock [short-turns].
struct LookBudget {
  static constexpr uint64_t kPerTurn = 16384;  // some milliseconds

  uint64_t left = kPerTurn;
  void take(uint64_t looks) { left -= std::min(left, looks); }
};

struct LockContext {
  LockSpace& space;
  LockHost& host;
  Random& random;
  LockClock clock;
  LockNames names = {};
  uint64_t names_version = 0;
  Now now = {};  // of this turn, with the time of keys as its wall clock
  LookBudget looks = {};
  uint64_t in_flight = 0;  // the index of the entry that is not applied yet; 0: there is none [one-entry]
  // Rounds of read-index are numbered. Who increments `last_round` may answer when `confirmed_round` has reached it.
  uint64_t last_round = 0;
  uint64_t confirmed_round = 0;
  // These two have locks by protocol::key_hash(), without their databases.
  std::multiset<uint64_t> reserved = {};            // by transactions over several slots, before they vote
  boost::unordered_flat_set<uint64_t> wanted = {};  // by requests that wait; they come before new transactions
  bool has_news = false;                            // something has happened that waiting requests may wait for
  std::map<LockKey, Micros> lasting_pins = {};      // with the time at which this leader first saw them [pins-shown]

  // Whether the request looks at pinned locks, instead of waiting for their transactions.
  [[nodiscard]] bool ignores_pins(const LeaderRequest& request) const {
    if (lasting_pins.empty()) return false;
    if (request.spec->id != protocol::CommandId::lock_info) return request.spec->id == protocol::CommandId::lock_list;
    return lasting_pins.contains(LockKey(request.db, request.command().args[2]));
  }
  // The memory for each kind of request or reply that waits here, or `most` if that is less [state-fits].
  [[nodiscard]] size_t queue_bytes_max(size_t most = SIZE_MAX) const {
    return std::min(most, static_cast<size_t>(host.budget().in_flight));
  }
  // The same for what one request may use while it runs.
  [[nodiscard]] size_t work_bytes_max(size_t most) const {
    return std::min(most, static_cast<size_t>(host.budget().transactions));
  }
  [[nodiscard]] Millis time() const { return clock.at(now.mono); }
  // Whether a transaction over several slots uses the lock.
  [[nodiscard]] bool is_claimed(uint64_t key_hash) const { return reserved.contains(key_hash) || space.pins(key_hash); }
};

}  // namespace chainring::coordinator
