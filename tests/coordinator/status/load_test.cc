#include "coordinator/status/load.h"

#include "coordinator/report/status_text.h"
#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("warn_of_overload: each process is named with advice, and none is a problem", "[overload-named]") {
  RingFixture f(3);
  f.place({1, 2, 3});
  StatusFacts facts;
  facts.lease_ms = {1, 1, 1};
  facts.renewed = {true, true, true};
  const size_t problems = status_report(f.ring, facts).problems.size();
  facts.overloaded_nodes["n1"] = {.busy_us = 990'000, .hot_slots = {{7, 900'000}}, .overload = {5, 99, 0}};
  facts.overloaded_nodes["n2"] = {.busy_us = 990'000, .overload = {5, 99, 0}};
  facts.overloaded_routers["r1"] = {4, 20, 300};
  const StatusReport report = status_report(f.ring, facts);
  CHECK(report.problems.size() == problems);
  REQUIRE(report.warnings.size() == 3);
  CHECK_THAT(to_text(report), Catch::Contains("WARNING: node n1 has been overloaded for 5 s: its event loop is 99 % "
                                              "busy; the busiest is slot 7, with 90 % of its time"));
  CHECK_THAT(report.warnings[0].next, Catch::Contains("spread its keys"));
  CHECK_THAT(report.warnings[1].next, Catch::Contains("add a node"));
  CHECK_THAT(report.warnings[2].what, Catch::StartsWith("router r1") && Catch::Contains("300 clients waiting"));

  facts.routers.push_back({.name = "r1", .host = "h", .inside = "n2"});
  const StatusReport paired = status_report(f.ring, facts);
  REQUIRE(paired.warnings.size() == 2);
  CHECK_THAT(paired.warnings[1].what, Catch::Contains("node n2 and router r1") && Catch::Contains("300 clients"));
  CHECK_THAT(paired.warnings[1].next, Catch::Contains("router-inside no"));
}

}  // namespace chainring::coordinator
