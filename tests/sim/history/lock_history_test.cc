#include "tests/sim/history/lock_history.h"

#include <catch2/catch.hpp>

namespace chainring::sim {

TEST_CASE("Lock history: a waiter may be passed only by one that came at nearly the same time") {
  CHECK_FALSE(judge_line({{100, 1}, {200, 2}, {300, 3}}, 0, 10));
  CHECK_FALSE(judge_line({{100, 2}, {110, 1}}, 0, 10));
  CHECK(judge_line({{100, 3}, {105, 2}, {111, 1}}, 0, 10));
  CHECK_FALSE(judge_line({{100, 2}, {200, 1}}, 101, 10));
}

TEST_CASE("Lock history: a guarded write must not follow a write or a read of the next holder") {
  const auto judged = [](std::vector<int64_t> list, std::vector<LockHistory::Reading> readings) {
    return judge_guarded_writes({{}, std::move(readings), std::move(list), {}});
  };
  CHECK_FALSE(judged({1, 1, 3}, {{1, 0}, {2, 2}, {3, 2}, {4, 3}}));
  CHECK(judged({1, 3, 1}, {}));
  CHECK(judged({1, 1, 3}, {{2, 1}}));
  CHECK(judged({1}, {{2, 2}}));
}

}  // namespace chainring::sim
