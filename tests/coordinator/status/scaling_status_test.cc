// What the status says about nodes that enter and leave the ring by themselves [wait-not-early].
#include "coordinator/status/scaling_status.h"

#include "tests/coordinator/ring/scaling_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {
namespace {

struct ScalingStatusFixture : ScalingFixture {
  [[nodiscard]] ScalingStatus status() const { return scaling_status(ring, scaler, leases, now, false); }
  [[nodiscard]] std::string unsettled() const { return status().report.unsettled; }
  [[nodiscard]] std::string problem_kinds() const {
    std::string kinds;
    for (const StatusReport::Problem& problem : status().found.problems()) kinds += problem.kind;
    return kinds;
  }
};

}  // namespace

TEST_CASE("scaling_status: is unsettled while a node is missing, or is to join or to leave", "[wait-not-early]") {
  ScalingStatusFixture f;
  CHECK(f.unsettled().empty());
  f.set_count("4");
  CHECK(f.unsettled() == "the wanted count is 4, but only 3 nodes are running");
  CHECK(f.status().report.missing == 1);
  CHECK(f.problem_kinds() == "nodes_missing");
  f.start("p-3");
  CHECK(f.unsettled() == "these nodes are to join the ring: p-3");
  f.scale();
  CHECK(f.unsettled().empty());
  CHECK(f.status().report.nodes == 4);
  CHECK_FALSE(scaling_status(f.ring, f.scaler, f.leases, f.now, true).report.unsettled.empty());

  f.set_count("3");
  CHECK(f.unsettled() == "these nodes are to leave the ring: p-3");
  CHECK(f.problem_kinds().empty());
  f.request(ReshardVerb::pause);
  CHECK_THAT(f.unsettled(), Catch::EndsWith("p-3; but resharding is paused until `chainring reshard resume`"));
  f.request(ReshardVerb::resume);
  f.set_count("2");
  CHECK_THAT(f.unsettled(), Catch::EndsWith("p-2, p-3; but the wanted count of 2 is below the 3 copies"));
  CHECK(f.problem_kinds() == "removal_blocked");
}

TEST_CASE("scaling_status: is unsettled while a node of the ring is absent or unheard", "[wait-not-early]") {
  ScalingStatusFixture f;
  f.set_count(Status(ErrorCode::not_found, ""));
  CHECK(f.unsettled().empty());
  CHECK(f.status().report.count_trouble == "the count file F does not exist");
  f.stop("p-1");
  CHECK_THAT(f.unsettled(), Catch::StartsWith("these nodes of the ring are absent: p-1;"));
  f.set_state(2, protocol::MemberState::gone);
  CHECK(f.unsettled() == "too few nodes are left for 3 copies, because these are gone: p-1");
  f.start("p-1");
  CHECK(f.unsettled().empty());
  f.change_leader("3");
  f.beat("p-0");
  CHECK(f.unsettled() == "the leader has not heard from these nodes yet: p-2, p-1");
  CHECK(f.problem_kinds().empty());
}

TEST_CASE("scaling_status: tells the age of the count and of the leases, and an unusable count") {
  ScalingStatusFixture f;
  f.pass(5001);
  f.now += 2000;
  f.beat("p-0");
  CHECK(f.status().report.count_age_ms == 8);
  CHECK(f.status().report.heard_age_ms == 2);
  f.set_count("many");
  CHECK(f.unsettled() == "the count file F does not hold a number from 0 to 4096");
  CHECK(f.problem_kinds() == "count_unusable");
}

TEST_CASE("scaling_status: says why a node with join yes is outside, and what adds it") {
  ScalingStatusFixture f;
  const MemberId id = f.start("p-3");
  CHECK(f.status().outside.at(id) ==
        "is beyond the wanted count of 3; it joins the ring when the count in node-count-file rises");
  f.set_count("4");
  f.scale();
  CHECK(f.status().outside.empty());
  f.request(ReshardVerb::remove, "p-3");
  CHECK(f.status().outside.at(id) ==
        "stays outside the ring despite join yes, because an operator has removed it; `chainring reshard add p-3` adds "
        "it");
  CHECK(f.unsettled().empty());
}

}  // namespace chainring::coordinator
