// A simulated client of a router. It sends pipelines of commands, transactions and lock requests, as any Redis client
// would, and records calls and results. A router must answer every request, and may return an error only after its
// request timeout. Any earlier error is a complaint.
//
// Thread-safety: none.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/world/process.h"
#include "protocol/resp.h"
#include "tests/sim/clients/calls.h"

namespace chainring::sim {

// The TTL of the locks that clients request.
inline constexpr Micros kLockTtl = 700 * kMicrosPerMilli;

class Client final : public Process {
 public:
  struct Plan {
    size_t id = 0;
    std::vector<Address> routers;  // it connects to a random one
    size_t locks = 2;
    Micros think_most = 30 * kMicrosPerMilli;
    uint64_t long_per_mille = 0;  // of a thousand calls, how many have long values
    bool flushes = false;         // now and then it sends FLUSHALL or FLUSHDB
    bool slow_commands = false;   // now and then it sends a command that keeps its node busy for seconds
    bool eager = false;           // it calls again before the last answer, often on the same key
  };
  Client(Plan plan, Notebook& notebook, const Micros& world_time, Transport& transport, Random& random);

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override;
  void request_stop(Now now) override;
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

  // No new calls from now on. quiet() is true once no call is open.
  void stop_calling() { calling_ = false; }
  // For the end of a run: it reads all keys once more, and takes and releases all locks, through each router.
  // REQUIRES: stop_calling(), quiet(), and that it has a turn now.
  void read_all() { reads_through_ = 0; }
  [[nodiscard]] bool quiet() const { return open_.empty() && !watching_ && !reads_through_; }

 private:
  struct Open {
    enum class What {
      operation,  // one operation
      legs,       // MGET, MSET or FLUSHALL: `count` operations from `index` on
      ordered,    // MGET of the ordered keys
      behind,     // GET of the first ordered key, sent after a GET of the second
      scan,       // one SCAN of the walk `index`
      keys,       // KEYS: the whole walk
      dbsize,
      plain,        // OK or QUEUED
      transaction,  // EXEC of a pair
      swap,         // EXEC of a change to a watched key
      acquire,
      release,
      renew,
      token,  // asks for the token of a lock that it holds
    } what;
    size_t index = 0;  // in the notebook's operations
    Micros called = 0;
    size_t count = 1;
    Grant lock = {};  // the lock of the call; without a token while the lock is requested
  };
  void dial(Now now, size_t router);
  [[nodiscard]] bool is_at_failing_router() const { return plan_.routers[router_].port == notebook_.failing_router; }
  void dial_any(Now now) { dial(now, random_.below(plan_.routers.size())); }
  void lost();
  [[nodiscard]] bool may_call() const;
  void call_some();
  void read_all_through(Now now, size_t router);
  void call_eagerly();
  void call(Operation operation);
  void call_drawn();  // any call, on containers a transaction now and then
  // Reads all keys of a group of containers.
  void read_containers(const std::string& group);
  void call_many();  // MGET, MSET: each key for itself
  void flush();      // FLUSHALL or FLUSHDB: each key for itself
  // Increments the two ordered keys, first one, then the other; and reads both at once.
  void call_in_order();
  void read_ordered();
  void walk();  // SCAN until its end, KEYS or DBSIZE
  void scan(size_t walk, const std::string& cursor);
  // Increments or reads both keys of a pair in one transaction. For the judge a pair is one counter.
  void call_transaction(Operation::Kind kind, std::string pair);
  void call_lock();
  void call_for_held(Grant& held);
  void acquire(const std::string& key);
  void release(Grant& held);
  // WATCH and GET, and after their answers MULTI, SET, EXEC. For the judge this is a compare-and-set.
  void begin_swap();
  void end_swap();
  void take_replies(Now now);
  void answered(const protocol::ReplyValue& reply);
  // Sets the result of this operation of the notebook. Returns false for an error.
  [[nodiscard]] bool take(size_t index, const protocol::ReplyValue& reply);
  // A write has happened. Writes that this connection's router had given up before that call cannot happen after it.
  void settle(const Operation& write);
  void answered_behind(const Open& open, const protocol::ReplyValue& reply);
  void answered_legs(const Open& open, const protocol::ReplyValue& reply);
  void answered_walk(const Open& open, const protocol::ReplyValue& reply);
  void answered_transaction(const Open& open, const protocol::ReplyValue& reply);
  void answered_swap(const Open& open, const protocol::ReplyValue& reply);
  void answered_acquire(const Open& open, const protocol::ReplyValue& reply);
  // The answer to RELEASE, RENEW or TOKEN, which tells an owner whether it still holds the lock.
  void answered_held(const Open& open, const protocol::ReplyValue& reply);
  // Applies an error to the operations from `open.index` on.
  void failed(const Open& open, const protocol::ReplyValue& reply);
  void note_given_up(const Open& open);
  [[nodiscard]] bool is_known_error(const Open& open, const protocol::ReplyValue& reply);
  void send(const std::vector<std::string>& words);
  void complain(std::string_view about, std::string_view what);
  void complain(std::string_view about, const protocol::ReplyValue& reply);

  Plan plan_;
  Notebook& notebook_;
  const Micros& world_time_;
  Transport& transport_;
  Random& random_;
  Calls calls_;
  ConnId conn_ = kNoConn;
  size_t router_ = 0;  // the router that it is connected to
  bool up_ = false;
  bool calling_ = true;
  std::optional<size_t> reads_through_;  // the next router to read everything through
  Micros dial_at_ = 0;
  Micros call_at_ = 0;
  std::deque<Open> open_;
  struct GivenUp {
    size_t index = 0;  // in the notebook's operations
    Micros told = 0;
  };
  // What was called until then may have run as a transaction, under the numbers of another slot [transaction-order].
  Micros mset_answered_at_ = 0;
  bool is_queuing_ = false;              // the last reply was QUEUED
  std::vector<GivenUp> given_up_;        // writes given up on this connection whose outcome is still open
  std::optional<std::string> same_key_;  // the key that an eager client uses again
  std::optional<size_t> watching_;       // the GET of a compare-and-set that is not finished
};

}  // namespace chainring::sim
