// Histories of clients, and a checker for linearizability: whether one copy of the data could have given these results,
// executing one command at a time, each at some moment between its call and its return (Herlihy and Wing, 1990). The
// search is Wing and Gong's, with Lowe's cache of visited states.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"

namespace chainring::sim {

struct Operation {
  // append and set_part are for long values (long_value.h), run is for containers (engine_model.h).
  enum class Kind {
    set,
    get,
    incr,
    getdel,
    set_nx,
    set_ifeq,
    del,
    set_px,
    pexpire,
    loss,
    append,
    set_part,
    flush,
    run
  };
  using Command = std::vector<std::string>;
  enum class Outcome {
    returned,  // `result` is the client's result
    unknown,   // may have happened, at any time after the call
    refused,   // certainly did not happen
  };
  size_t client = 0;
  uint64_t place = 0;  // in the client's order
  std::string key;
  Kind kind = Kind::get;
  std::string argument;
  std::string compare;                 // of set_ifeq
  size_t part = 0;                     // of set_part: the index of the part
  std::vector<Command> commands = {};  // of run; several are one transaction
  // Of set_px and pexpire: the key may be gone ttl_least after the operation happened, and must be gone after ttl_most.
  Micros ttl_least = 0;
  Micros ttl_most = 0;
  Micros called = 0;
  // Also set when the process that would execute it refused it; kNever when it was refused on its way.
  Micros returned = kNever;
  Micros happened_by = kNever;  // with unknown outcome: it did not happen later than this
  // With unknown outcome: it did not happen after its client's operation at this place.
  std::optional<uint64_t> not_behind;
  bool open_at_loss = false;  // it had no answer yet when a loss happened
  // Of a loss: its number among those of the key, from 1. Of an operation that may have happened before a loss and
  // again behind it, this being the first time: the number of that loss, and whose it was.
  uint64_t loss = 0;
  size_t first_of_client = 0;
  Outcome outcome = Outcome::unknown;
  std::optional<std::string> result;  // the value for get and getdel; "1" or "0" for nx, ifeq, del, pexpire; the number
                                      // for incr; the value's length in parts for append and set_part;
                                      // the reply as told() for run
};

// Whether it changes nothing.
[[nodiscard]] bool is_read(const Operation& operation);

// The loss of all data of a slot or of the lock keyspace, at one moment between `called` and `returned`, after an
// operator gave it up. Without `certain` the loss may not have happened.
struct Loss {
  Micros called = 0;
  Micros returned = kNever;
  bool certain = false;
};
// Adds the loss to a key's history. The key is gone, and so is the record of executed requests. So an operation that
// was open during the loss may have happened before it, after it, or both. It may then happen behind what its client
// sent later and had answered before the loss.
void add_loss(const std::string& key, const Loss& loss, std::vector<Operation>& operations);

// A lock that was granted to a client.
struct Grant {
  std::string key;
  std::string owner;
  int64_t token = 0;
  Micros called = 0;
  Micros returned = 0;
  Micros ttl = 0;
  Micros given_back = kNever;  // when the client began to release it
  Micros renewed = 0;          // when the last successful renewal was called; the TTL counts from then
  Micros gone = kNever;        // when the client first learned that it does not hold the lock
  size_t most = 1;             // how many may hold it at once; more than one: it is shared
};

// The verdict on the history of one key. `gave_up` is set when the search was cut off after `states_max` states.
struct Verdict {
  bool linearizable = true;
  bool gave_up = false;
  std::string explanation;
};
// `keys_may_go`: members give up keys when memory is short. Then a key may be gone at any moment, but it does not come
// back.
[[nodiscard]] Verdict judge(std::vector<Operation> operations, size_t states_max, bool keys_may_go = false);

// For a key that is only ever incremented by one and now has the value `total`. Checks that each acknowledged increment
// was counted once, and each of unknown outcome at most once. Returns what is wrong, or nothing.
[[nodiscard]] std::optional<std::string> judge_total(const std::vector<Operation>& operations, int64_t total);

// The result of one read of two counters in one slot. Every client increments the first counter before the second.
struct OrderedRead {
  int64_t first = 0;
  int64_t second = 0;
  Micros returned = 0;
};
// Checks the order of pipelined requests. The second counter may be ahead of the first only by increments of the first
// that had been called by then and were not acknowledged. Returns what is wrong, or nothing.
[[nodiscard]] std::optional<std::string> judge_order(const std::vector<OrderedRead>& reads,
                                                     const std::vector<Operation>& of_first);

// The keys found by a whole iteration of SCAN, or by KEYS.
struct Walk {
  Micros called = 0;
  Micros returned = kNever;  // when the iteration ended
  std::vector<std::string> keys;
};
// Checks that each finished walk found the key `name` when the key existed before the walk began. The key is only ever
// incremented. Returns what is wrong, or nothing.
[[nodiscard]] std::optional<std::string> judge_walks(const std::vector<Walk>& walks, const std::string& name,
                                                     const std::vector<Operation>& operations);

// The greatest drift of a monotonic clock, in parts per million. Two clocks then drift apart by at most twice as much:
// 18 ms during a lease of 450 ms, where 20 ms are allowed.
inline constexpr int32_t kDriftPpmMost = 20'000;

// Checks the grants of all locks. Returns what is wrong, or nothing. It is wrong when too many owners held a lock at
// once, when an owner lost a lock before its TTL was over, when a token was granted twice, and when a token is not
// greater than that of a grant that was known before the request. TTLs run by the leader's clock, which may be fast.
[[nodiscard]] std::optional<std::string> judge_grants(std::vector<Grant> grants);
// Locks that were requested before the loss are held until the loss at most. Their tokens still count.
void add_loss(const Loss& loss, std::vector<Grant>& grants);

}  // namespace chainring::sim
