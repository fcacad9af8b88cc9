#include "coordinator/status/standby_status.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

std::vector<std::string> standby_problem_kinds(const StatusFacts& facts) {
  Findings found;
  find_standby_problems(facts, found);
  std::vector<std::string> kinds;
  for (const StatusReport::Problem& one : found.problems()) kinds.push_back(one.kind);
  return kinds;
}

}  // namespace

TEST_CASE("StandbyWatch: a follower is silent only after it has had time to report") {
  constexpr Micros kSecond = kMicrosPerSecond;
  StandbyWatch watch;
  CHECK_FALSE(watch.report({}, true, 0));
  watch.follow("nobody", 0);
  CHECK(watch.report({}, true, 100 * kSecond)->state == "idle");
  watch.follow("redis://a1", 100 * kSecond);
  const HeardStandby earlier{{"stuck"}, 99 * kSecond}, heard{{"following", 1500, "A note."}, 101 * kSecond};
  CHECK(watch.report(earlier, true, 105 * kSecond)->state == "connecting");
  CHECK(watch.report({}, true, 111 * kSecond)->state == "silent");
  CHECK(watch.report(heard, true, 111 * kSecond)->lag_ms == 1500);
  CHECK(watch.report(heard, true, 111 * kSecond)->note == "A note");
  CHECK(watch.report(heard, false, 111 * kSecond)->note.empty());
  CHECK(watch.report(heard, true, 112 * kSecond)->state == "silent");
  CHECK(watch.report(heard, true, 112 * kSecond)->lag_ms == 12'500);
}

TEST_CASE("find_standby_problems: a lag counts above a minute, at either site") {
  StatusFacts facts;
  facts.standby = {"redis://a1", "following", kLagProblemFromMs};
  facts.followers = {{"r1", "b1:7379", "redis", 5, kLagProblemFromMs}};
  CHECK(standby_problem_kinds(facts).empty());
  facts.followers[0].lag_ms = ++facts.standby->lag_ms;
  CHECK(standby_problem_kinds(facts) == std::vector<std::string>{"standby_behind", "follower_behind"});
}

}  // namespace chainring::coordinator
