#include "coordinator/status/shared_machines.h"

#include "coordinator/report/status_text.h"
#include "tests/coordinator/ring/ring_fixture.h"

#include <catch2/catch.hpp>

namespace chainring::coordinator {

TEST_CASE("warn_of_shared_machines: only slots whose nodes all report one machine count") {
  RingFixture f(4);
  f.place({1, 2, 3});
  f.activate(f.intend({{0, 99, {1, 2}}, {100, 199, {1}}}));
  StatusFacts facts;
  facts.lease_ms = {1, 1, 1, 1};
  facts.renewed = {true, true, true, true};
  CHECK(status_report(f.ring, facts).warnings.empty());
  const size_t problems = status_report(f.ring, facts).problems.size();
  facts.machines = {{1, 7}, {2, 8}, {3, 7}, {4, 7}};
  CHECK(status_report(f.ring, facts).warnings.empty());
  facts.machines = {{1, 7}, {2, 7}};
  const StatusReport report = status_report(f.ring, facts);
  REQUIRE(report.warnings.size() == 1);
  CHECK(report.warnings[0].kind == "copies_on_one_machine");
  CHECK(report.problems.size() == problems);
  CHECK_THAT(to_text(report), Catch::Contains("\nWARNING: all copies of 100 slots may be on one machine, and would "
                                              "fail with it. Next: set failure-host of each node"));
}

}  // namespace chainring::coordinator
