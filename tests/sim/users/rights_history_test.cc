#include "tests/sim/users/rights_history.h"

#include <catch2/catch.hpp>

namespace chainring::sim {
namespace {

// Ann's keys are revoked from 200 to 300.
RightsHistory with_revocation(Right right = Right::keys) {
  RightsHistory history;
  history.revocations = {{.user = "ann", .right = right, .asked = 100, .acknowledged = 200, .given_back = 300}};
  return history;
}

RightsHistory::Call call_of_ann(Micros called, Micros done = kNever) {
  return {.user = "ann", .what = "APPEND", .needs = {Right::keys}, .called = called, .done = done};
}

bool is_accepted(const RightsHistory::Call& call, Right right = Right::keys) {
  RightsHistory history = with_revocation(right);
  history.calls = {call};
  return history.judge().empty();
}

}  // namespace

TEST_CASE("RightsHistory.judge: a call must not succeed between the OK and the next grant") {
  CHECK_FALSE(is_accepted(call_of_ann(210, 220)));
  CHECK_FALSE(is_accepted(call_of_ann(210, 220), Right::on));
  CHECK(is_accepted(call_of_ann(210, 220), Right::channels));
  CHECK(is_accepted(call_of_ann(190, 220)));
  CHECK(is_accepted(call_of_ann(210, 310)));
  CHECK(is_accepted(call_of_ann(210)));
}

TEST_CASE("RightsHistory.judge: an earlier call must not begin after the OK") {
  RightsHistory::Call write = call_of_ann(150);
  write.seen = 210;
  CHECK(is_accepted(write));
  write.writes_at_once = true;
  CHECK_FALSE(is_accepted(write));

  RightsHistory::Call pop = call_of_ann(150, 220);
  pop.caused = 210;
  CHECK_FALSE(is_accepted(pop));

  RightsHistory history = with_revocation();
  history.calls = {call_of_ann(150, 230), {.user = "bob", .what = "LOCK", .called = 210, .done = 220, .token = 7}};
  history.calls[0].token = 6;
  CHECK(history.judge().empty());
  history.calls[0].token = 8;
  CHECK_FALSE(history.judge().empty());
}

TEST_CASE("RightsHistory.judge: NOPERM needs a revocation, and a call without effect") {
  RightsHistory::Call call = call_of_ann(50);
  call.refused = 90;
  CHECK_FALSE(is_accepted(call));
  call.refused = 110;
  CHECK(is_accepted(call));
  call.seen = 60;
  call.is_kept = true;
  CHECK_FALSE(is_accepted(call));
}

TEST_CASE("RightsHistory.judge: a script that was rolled back may fail for its rights in its second run") {
  RightsHistory::Call call = call_of_ann(50);
  call.writes_at_once = true;
  call.seen = 60;
  call.refused = 110;
  CHECK_FALSE(is_accepted(call));
  call.failed_in_script = true;
  CHECK(is_accepted(call));
  call.is_kept = true;
  CHECK_FALSE(is_accepted(call));
}

TEST_CASE("RightsHistory.judge: a listener must not hear what was published after the OK") {
  RightsHistory history = with_revocation(Right::channels);
  history.calls = {{.user = "bob", .what = "PUBLISH", .called = 190}};
  history.hearings = {{"ann", 0, 220}};
  CHECK(history.judge().empty());
  history.calls[0].called = 210;
  CHECK_FALSE(history.judge().empty());
}

TEST_CASE("RightsHistory.judge_closings: a connection ends only with its process, its login or its channel") {
  RightsHistory history = with_revocation(Right::channels);
  history.closings = {{.user = "ann", .port = 1, .listened = true, .dialled = 10, .at = 150}};
  CHECK(history.judge_closings().empty());
  history.closings[0].listened = false;
  CHECK_FALSE(history.judge_closings().empty());
  history.deaths = {{.port = 1, .at = 140}};
  CHECK(history.judge_closings().empty());
}

}  // namespace chainring::sim
