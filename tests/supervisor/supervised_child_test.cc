#include "supervisor/supervised_child.h"

#include "tests/support/fixtures.h"

namespace chainring::supervisor {

TEST_CASE("SupervisedChild.schedule_restart: the delay doubles up to its limit, until the child is stable") {
  SupervisedChild child({10, 30, 1000}, kRouterRole, "r1");
  const auto run = [&](Micros from, Micros until) {
    REQUIRE(child.start({"/bin/sh", {"sh", "-c", "exit 3"}, {}, ""}, from).ok());
    REQUIRE(eventually([&] { return child.poll().has_value(); }));
    CHECK(child.failure().value_or(ChildExit{}).text() == "exited with status 3");
    return child.schedule_restart(until);
  };
  CHECK(run(0, 1) == 10);
  CHECK(run(11, 12) == 20);
  CHECK(child.schedule_restart(5000) == 30);  // a start that failed is no sign of stability
  CHECK(child.restarts_in_a_row() == 3);
  CHECK(run(5030, 6030) == 10);
  CHECK(child.restart_at() == 6040);
  CHECK(child.restarts_in_a_row() == 1);
}

}  // namespace chainring::supervisor
