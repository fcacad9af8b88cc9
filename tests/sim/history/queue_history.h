// What simulated workers saw of queues: every element that was added is taken once, or left [waiters-queue,
// waiter-retries, waiter-turn].
//
// Thread-safety: pure functions on values.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"

namespace chainring::sim {

struct QueueHistory {
  struct Added {
    std::string queue;
    std::string element;  // no two are alike
    Micros called = 0;
    Micros returned = kNever;  // kNever: perhaps it was not added
  };
  struct Taken {
    std::string element;
    Micros called = 0, returned = 0;
  };
  struct Script {
    Micros called = 0, returned = 0;
  };
  std::vector<Script> scripts;  // which lock the queues, in the order of their replies
  std::vector<Added> added;
  std::vector<Taken> taken;
  // Blocking commands whose client got no reply. Each may have taken an element, or given one back later.
  uint64_t unknown = 0;
  Micros last_unknown_at = 0;
  std::map<std::string, std::vector<std::string>> left;  // by queue, at the end
};

// Returns what is wrong. Elements that another queue got by BLMOVE are in `left` of `moved_to`, and count as taken.
[[nodiscard]] std::optional<std::string> judge_queues(const QueueHistory& history, const std::string& moved_to);

// Whether clients that waited for a queue got its elements in the order in which they came [waiter-turn]. From
// `at_rest` on no head changes, and a client is known at the heads of its keys `known_within` after it has asked, or
// after the last script that may have held its request up.
// Returns what is wrong. Counts in `judged` the pairs of clients that could have been in the wrong order.
[[nodiscard]] std::optional<std::string> judge_order_of_waiters(const QueueHistory& history, Micros at_rest,
                                                                Micros known_within, uint64_t& judged);

}  // namespace chainring::sim
