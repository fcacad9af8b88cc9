// When `chainring wait` may return [wait-not-early]. tests/cluster/scaling_test.py runs the command itself.
#include "cli/commands/wait.h"

#include "base/ids.h"

#include <catch2/catch.hpp>

namespace chainring::cli {
namespace {

client::StatusReport status_of_settled_ring(int64_t count_age_ms = 0, int64_t heard_age_ms = 0) {
  client::StatusReport status;
  status.reshard.state = client::ReshardState::idle;
  status.slots.served = kSlotCount;
  client::StatusReport::Scaling scaling;
  scaling.wanted = scaling.nodes = 5;
  scaling.count_age_ms = count_age_ms;
  scaling.heard_age_ms = heard_age_ms;
  status.scaling = scaling;
  return status;
}

}  // namespace

TEST_CASE("reason_to_wait: what the leader learned before the command began does not count", "[wait-not-early]") {
  CHECK(reason_to_wait(status_of_settled_ring(100, 0), 0, 99'999) ==
        "the leader has not read the count file again yet");
  CHECK(reason_to_wait(status_of_settled_ring(0, 100), 0, 99'999) ==
        "the leader has not heard from all nodes again yet");
  CHECK(reason_to_wait(status_of_settled_ring(100, 100), 0, 100'000).empty());
}

TEST_CASE("reason_to_wait: waits for a coordinator that is behind", "[laggards-named]") {
  client::StatusReport status = status_of_settled_ring();
  auto& problem = status.problems.emplace_back();
  problem.kind = "coordinator_behind";
  problem.what = "c2 is behind";
  CHECK_THAT(reason_to_wait(status, 0, kMicrosPerSecond), Catch::StartsWith("c2 is behind"));
}

TEST_CASE("reason_to_wait: names what is left to do", "[wait-not-early]") {
  client::StatusReport status = status_of_settled_ring();
  const auto reason = [&](int nodes = 0) { return reason_to_wait(status, nodes, kMicrosPerSecond); };
  CHECK(reason(5).empty());
  CHECK(reason(3) == "the ring has 5 nodes instead of 3, and the leader's count file says 5");
  status.keys_moving = true;
  CHECK(reason() == "keys are moving to other slots");
  status.slots.served = 100;
  CHECK(reason() == "100 of 16384 slots are served");
  status.reshard.state = client::ReshardState::waiting;
  status.reshard.trouble = "waiting for node n1";
  CHECK_THAT(reason(), Catch::EndsWith("waiting for node n1"));
  status.reshard.state = client::ReshardState::paused;
  CHECK(reason() == "resharding is paused until `chainring reshard resume`");
  client::StatusReport::Scaling joining;
  joining.unsettled = "a node is to join";
  status.scaling = joining;
  CHECK(reason() == "a node is to join");
  status.problems.push_back({"copies_without_room", "n1 is full", "raise maxmemory"});
  CHECK(reason() == "n1 is full. Next: raise maxmemory");
}

}  // namespace chainring::cli
