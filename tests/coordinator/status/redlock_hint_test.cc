#include "coordinator/status/redlock_hint.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("RedlockHint: it is given after many repeats within a minute, and ends when they end") {
  RedlockHint hint;
  hint.sample({{1, 0}, {2, 0}}, 0);
  hint.sample({{1, RedlockHint::kRepeatsMin - 1}, {2, 0}}, 1);
  CHECK_FALSE(hint.applies());
  const std::map<MemberId, uint64_t> totals = {{1, RedlockHint::kRepeatsMin - 1}, {2, 1}};
  hint.sample(totals, 2);
  CHECK(hint.applies());
  hint.sample(totals, RedlockHint::kPeriod);
  CHECK(hint.applies());
  hint.sample(totals, 2 * RedlockHint::kPeriod);
  CHECK_FALSE(hint.applies());
}

TEST_CASE("RedlockHint: repeats of an unknown time do not count") {
  RedlockHint hint;
  hint.sample({{1, 500}}, 0);  // this coordinator has just begun to lead
  hint.sample({}, 1);
  hint.sample({{1, 500}}, 2);
  hint.sample({{1, 0}}, 3);  // the node has restarted
  CHECK_FALSE(hint.applies());
  hint.sample({{1, 500}}, 10 * RedlockHint::kPeriod);  // another one has led meanwhile
  CHECK_FALSE(hint.applies());
}

}  // namespace chainring::coordinator
